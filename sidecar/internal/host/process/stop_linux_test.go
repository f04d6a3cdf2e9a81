package process_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"outrider/sidecar/internal/host/process"
)

// parentOfAJob lets its child finish after the stop signal, and exits with the child's code.
const parentOfAJob = `(touch "$1/job"; until test -e "$1/finish"; do sleep 0.01; done) & job=$!
	trap 'touch "$1/finish"; wait $job; exit $?' TERM
	until test -e "$1/job"; do sleep 0.01; done; ` + serve

func TestOnlyAShellSharesTheStopSignalWithItsChildren(t *testing.T) {
	t.Parallel()
	worker := filepath.Join(t.TempDir(), "worker") // runs the script, but does not look like a shell
	if err := os.Symlink("/bin/sh", worker); err != nil {
		t.Fatal(err)
	}
	const finished, signalled = 0, 128 + int(syscall.SIGTERM)
	for _, c := range []struct {
		program []string
		scope   process.Scope
		want    int
	}{
		{[]string{worker}, process.Auto, finished},
		{[]string{"timeout", "1h", "timeout", "1h", worker}, process.Auto, finished},
		{[]string{worker}, process.All, signalled},
		{[]string{"/bin/sh"}, process.Auto, signalled},
		{[]string{"timeout", "1h", "sh"}, process.Auto, signalled},
	} {
		r := start(t, parentOfAJob, func(o *process.Options) { o.Command, o.StopScope = append(c.program, o.Command[1:]...), c.scope })
		r.await("starting running")
		r.Stop(t.Context())
		if exit := <-r.ended; exit.Code() != c.want {
			t.Errorf("%q with the scope %d: the job ends with %d, want %d", c.program, c.scope, exit.Code(), c.want)
		}
	}
}

// startSlowToStop runs a command that exits after the stop signal only when finish is called. slow receives what
// is left after Options.Stop.
func startSlowToStop(t *testing.T) (r *running, slow chan []string, finish func()) {
	t.Helper()
	slow = make(chan []string, 2)
	r = start(t, `trap 'until test -e "$1/go"; do sleep 0.01; done; exit 0' TERM; `+serve, func(o *process.Options) {
		o.OnDemand, o.Stop, o.OnSlowStop = true, time.Millisecond, func(names []string) { slow <- names }
	})
	r.Wake()
	r.await("starting running")
	return r, slow, func() {
		if err := os.WriteFile(filepath.Join(r.folder, "go"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestACommandThatGoesToSleepMayFinishItsWork(t *testing.T) {
	t.Parallel()
	r, slow, finish := startSlowToStop(t)
	r.Sleep()
	if names := <-slow; !slices.Contains(names, "sh") {
		t.Errorf("it waits for %q", names)
	}
	finish()
	r.await("starting running stopping asleep")
	if exit := r.last().Exit; exit.Code() != 0 || exit.Killed {
		t.Errorf("%+v", exit)
	}
}

func TestWakeKillsACommandWhoseTimeToStopHasPassed(t *testing.T) {
	t.Parallel()
	r, slow, _ := startSlowToStop(t)
	r.Sleep()
	<-slow
	r.Wake()
	r.await("starting running stopping asleep starting running")
}

func TestWakeKillsNothingAfterStop(t *testing.T) {
	t.Parallel()
	r, slow, finish := startSlowToStop(t)
	go r.Stop(context.Background())
	<-slow
	r.Wake()
	finish()
	if exit := <-r.ended; exit.Code() != 0 || exit.Killed {
		t.Errorf("%+v", exit)
	}
}
