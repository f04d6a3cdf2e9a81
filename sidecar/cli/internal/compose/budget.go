package compose

// Aliases, includes and variables can each double a small file at every level, so what they expand to is limited.
// All sizes are in bytes.
const (
	maxProject  = 64 << 20 // the files of a project, each as often as it is included
	maxInserted = 1 << 20  // the values that are inserted into one file of variables
	fileCost    = 4 << 10  // what a file counts beside its text
	nodeCost    = 48       // what a YAML node counts beside its text
)

// tooLarge is the problem of a project above maxProject.
const tooLarge = "the project expands to more than 64 MiB; check for includes, aliases or variables that are repeated at each level"

// A budget is the number of bytes to which input may still expand.
type budget int

func (b *budget) spend(bytes int) { *b -= budget(bytes) }

func (b *budget) exceeded() bool { return *b < 0 }

// meter returns a lookup that spends the size of each value. Once the budget is exceeded, all values are empty,
// because a lookup cannot stop its caller.
func (b *budget) meter(lookup func(string) (string, bool)) func(string) (string, bool) {
	return func(name string) (string, bool) {
		value, found := lookup(name)
		if b.spend(len(value)); b.exceeded() {
			return "", true
		}
		return value, found
	}
}
