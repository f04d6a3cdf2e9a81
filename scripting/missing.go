package scripting

import (
	"slices"

	"github.com/dop251/goja/ast"

	"outrider/scripting/internal/flow"
)

// A Missing is a name in the code that the configuration lacks, so that the calls which reach it fail.
type Missing struct {
	What    string // such as "cluster api", "token users" or "variable KEY"
	Message string // with the position
}

// Missing returns the literal names of clusters and tokens that did not exist when the script was loaded, and
// the variables with which a guard checks access although script.env does not list them.
func (s *Script) Missing() []Missing { return s.missing }

func (s *Script) noteUnlisted(reads []flow.VariableRead, required map[ast.Expression][]string) {
	isRequired := make(map[string]bool)
	for _, names := range required {
		for _, name := range names {
			isRequired[name] = true
		}
	}
	for _, read := range reads {
		if _, isSet := s.options.Env[read.Name]; isRequired[read.Name] && !isSet && !slices.Contains(s.options.ListedEnv, read.Name) {
			s.missing = append(s.missing, Missing{"variable " + read.Name, s.source.Place(s.source.At(read.At.Idx0())) + ": " + s.describeMissing(read.Name)})
		}
	}
}
