// Command vet runs the analyzers of go vet on source code. go vet compiles all dependencies first, which takes
// minutes for a platform that the build cache lacks. `make lint` runs it for those.
package main

import (
	"golang.org/x/tools/go/analysis/multichecker"
	"golang.org/x/tools/go/analysis/suite/vet"
)

func main() { multichecker.Main(vet.Suite...) }
