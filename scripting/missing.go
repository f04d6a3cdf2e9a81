package scripting

import (
	"slices"

	"outrider/scripting/internal/access"
	"outrider/scripting/internal/flow"
)

// A Missing is a name in the code that the configuration lacks, so that the calls which reach it fail.
type Missing struct {
	What    string // such as "cluster api", "token users" or "variable KEY"
	Message string // with the position
}

// Missing returns the literal names of clusters and tokens that did not exist when the script was loaded, and
// the unlisted variables that it compares with a request or builds into a text. That holds for any script, since
// the configuration that declares it a guard may be the one that is missing.
func (s *Script) Missing() []Missing { return s.missing }

func (s *Script) noteUnlisted(reads []flow.VariableRead) {
	for _, read := range reads {
		checksWith := func(use access.Use) bool { return slices.Contains(use.Variables, read.Name) }
		if !s.isListed(read.Name) && slices.ContainsFunc(s.uses, checksWith) {
			s.missing = append(s.missing, Missing{"variable " + read.Name, s.source.Place(s.source.At(read.At.Idx0())) + ": " + s.describeMissing(read.Name)})
		}
	}
}
