// Package control shows that a test can fail. A test that scans files or compares by reflection also
// passes when it no longer finds anything to check. So it runs again with a fault planted in its input,
// and must then report that fault.
package control

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// A Fault is a change to the input of a check. It is made in memory only.
type Fault struct {
	In     string // In is the end of a name that the check passes to Input.
	Old    string // Old is the text to replace everywhere. If it is empty, New is put before the input.
	New    string // New is the text to plant.
	Report string // Report is a part of the error that the check must report.
}

// Run runs check as a test, and then once for each fault, until it reports that fault. check must
// report errors from the goroutine on which it is called.
func Run(t testing.TB, check func(testing.TB), faults ...Fault) {
	t.Helper()
	if check(t); t.Failed() {
		return
	}
	for _, fault := range faults {
		run := &trial{TB: t, fault: fault}
		var done sync.WaitGroup
		done.Go(func() { check(run) })
		done.Wait()
		switch {
		case !run.planted:
			t.Errorf("the control cannot plant its fault: the check reads no %s that contains %q", fault.In, fault.Old)
		case !run.found:
			t.Errorf("the check misses the planted fault %+v; it reports %q", fault, run.reports)
		}
	}
}

// Input returns a text that a check examines, with the fault that [Run] plants in it, if there is one.
func Input(t testing.TB, name, text string) string {
	run, ok := t.(*trial)
	if !ok || !strings.HasSuffix(name, run.fault.In) || !strings.Contains(text, run.fault.Old) {
		return text
	}
	run.planted = true
	if run.fault.Old == "" {
		return run.fault.New + text
	}
	return strings.ReplaceAll(text, run.fault.Old, run.fault.New)
}

// A trial is one run of a check with a fault. It collects errors instead of failing the test.
type trial struct {
	testing.TB

	fault          Fault
	planted, found bool
	reports        []string
}

func (r *trial) Error(args ...any) {
	report := fmt.Sprint(args...)
	r.reports = append(r.reports, report)
	if strings.Contains(report, r.fault.Report) {
		r.found = true
		runtime.Goexit()
	}
}

func (r *trial) Fatal(args ...any) {
	r.Error(args...)
	runtime.Goexit()
}

func (r *trial) Errorf(format string, args ...any) { r.Error(fmt.Sprintf(format, args...)) }
func (r *trial) Fatalf(format string, args ...any) { r.Fatal(fmt.Sprintf(format, args...)) }
func (r *trial) Failed() bool                      { return len(r.reports) > 0 }
