//go:build integration

package compose_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// finding is the result of one fault: a row of the report.
type finding struct {
	fault            string
	requests, failed int
	worst            time.Duration
	said             account
	away, back       time.Duration // until the backend was out of rotation, and back; 0: not measured
}

// findings collects the rows of this run.
var findings struct {
	sync.Mutex
	all []finding
}

// measuring reports whether `make faults` runs the tests, which needs a quiet machine.
func measuring() bool { return os.Getenv("FAULTS_REPORT") != "" }

// expectWithin checks a reaction time against its goal, in a measurement only: in an ordinary
// run the time depends on the machine's load.
func expectWithin(t *testing.T, goal, took time.Duration, what string) {
	t.Helper()
	if measuring() && took > goal {
		t.Errorf("%s after %v, want at most %v", what, took, goal)
	}
}

// report adds the result of a fault.
func report(t *testing.T, fault string, answers record, said account, away, back time.Duration) {
	t.Helper()
	f := finding{fault, len(answers), len(answers.failed()), answers.worst(), said, away, back}
	t.Logf("%s: %d requests, %d failed, worst %v, retries %v, causes %v, away after %v, back after %v",
		f.fault, f.requests, f.failed, f.worst, said.retries, said.causes, f.away, f.back)
	findings.Lock()
	defer findings.Unlock()
	findings.all = append(findings.all, f)
}

// writeReport writes docs/faults.md after a measurement.
func writeReport() error {
	if !measuring() || len(findings.all) == 0 {
		return nil
	}
	var text strings.Builder
	fmt.Fprintf(&text, `# Faults

What do clients notice when a backend, the network or a sidecar breaks? `+"`make faults`"+` causes each of these faults in real
containers under load, counts every request, and writes this page. The run: %s.

| fault | requests | failed | causes | retries | slowest response | out of rotation after | back after |
|---|---:|---:|---|---|---:|---:|---:|
`, machine())
	for _, f := range findings.all {
		fmt.Fprintf(&text, "| %s | %d | %d | %s | %s | %s | %s | %s |\n", f.fault, f.requests, f.failed, list(f.said.causes), list(f.said.retries), span(f.worst), span(f.away), span(f.back))
	}
	text.WriteString(`
The numbers of requests, failures and retries agree between the clients and the metrics of the sidecars.

- *Causes* has the party that ended a request, the phase, and the error type in Proxy-Status, as in the [access log](reference/telemetry.md#access-log).
  A response of the app has no such cause, nor has a request that reached no sidecar.
- *Retries* counts the additional attempts, by what went wrong in the attempt before, as ` + "`outrider_retries_total`" + ` does.
- *Out of rotation after* is the time from the end of the command that causes the fault until no sidecar uses the backend.
- *Back after* counts from the command that repairs the fault, so it includes the start of a container.
`)
	return os.WriteFile(filepath.Join(bench.top, "docs", "faults.md"), []byte(text.String()), 0o644)
}

// list formats the number of each item.
func list(of map[string]int) string {
	var all []string
	for _, what := range slices.Sorted(maps.Keys(of)) {
		all = append(all, fmt.Sprintf("%s %d", what, of[what]))
	}
	return cmp.Or(strings.Join(all, ", "), "-")
}

func span(d time.Duration) string {
	switch {
	case d == 0:
		return "-"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}

func machine() string {
	commit, err := exec.Command("git", "describe", "--always", "--dirty").Output()
	if err != nil {
		commit = []byte("unknown")
	}
	engine, _ := try("docker", "version", "--format", "{{.Server.Version}}")
	return fmt.Sprintf("%s, %d cores, Docker %s, commit %s", time.Now().Format(time.DateOnly), runtime.NumCPU(), strings.TrimSpace(engine), strings.TrimSpace(string(commit)))
}
