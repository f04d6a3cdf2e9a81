package srcfile

import (
	"errors"

	"outrider/scripting/support/headroom"
)

// The memory that the stages of loading take at their peak, in bytes per token.
const (
	treeMemory    = 85
	compileMemory = 75
	// RuntimeMemory is the size of the values of the top-level code in each runtime, if the code is one table.
	RuntimeMemory = 45
)

// What a source takes whatever its tokens are, in bytes per byte of its text and its source map.
const textMemory = 4

// Load runs a job that loads a file. If memory runs short, it returns a [*LoadError].
func Load(w *headroom.Work, job func(*headroom.Job) error) error {
	err := headroom.Run(w, job)
	if short, ok := errors.AsType[*headroom.Error](err); ok {
		return &LoadError{File: short.File, Message: short.Error()}
	}
	return err
}

// Work describes the loading of a source.
func (src Source) Work() *headroom.Work {
	const analysisMemory = 150 // per token of typical code
	what := "the script"
	if src.Map != nil {
		what = "the script with its imports"
	}
	estimate := CountTokens(string(src.Code))*(treeMemory+analysisMemory) + src.textMemory()
	return &headroom.Work{File: src.Name, What: what, Size: int64(len(src.Code)), Estimate: estimate, Remedy: "import less, and move tables to script.data"}
}

func (src Source) textMemory() int64 { return int64(len(src.Code)+len(src.Map)) * textMemory }
