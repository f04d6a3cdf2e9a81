package cli

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
)

// Every health check of a container starts the program. Allocations stand in for time, which varies.
func TestNoPackageIsCostlyToInitialize(t *testing.T) {
	t.Parallel()
	const mostAllocations = 2000
	cmd := exec.CommandContext(t.Context(), "outrider", "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	packages := regexp.MustCompile(`(?m)^init (\S+/(?:sidecar|scripting|gossip)\S*) .* (\d+) allocs$`).FindAllStringSubmatch(string(trace), -1)
	if err != nil || len(packages) == 0 {
		t.Fatalf("no trace of the initialization: %v\n%s", err, trace)
	}
	for _, p := range packages {
		if n, _ := strconv.Atoi(p[2]); n > mostAllocations {
			t.Errorf("%s allocates %d times before main; build its patterns and tables at their first use, as with lazy.Regexp", p[1], n)
		}
	}
}
