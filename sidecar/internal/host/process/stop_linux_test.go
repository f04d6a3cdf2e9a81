package process_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"outrider/sidecar/internal/host/process"
)

// parentOfAJob lets its child finish after the stop signal.
const parentOfAJob = `(touch "$1/job"; until test -e "$1/finish"; do sleep 0.01; done; touch "$1/finished") & job=$!
	trap 'touch "$1/finish"; wait $job; exit' TERM
	until test -e "$1/job"; do sleep 0.01; done; ` + serve

func TestAParentLetsItsChildFinishBelowAnyWrapper(t *testing.T) {
	t.Parallel()
	worker := filepath.Join(t.TempDir(), "worker") // runs the script, but does not look like a shell
	if err := os.Symlink("/bin/sh", worker); err != nil {
		t.Fatal(err)
	}
	const dies, traps = `"$@"; exit`, `trap : TERM; "$@"; exit`
	for _, c := range []struct {
		wrappers []string
		scope    process.Scope
		finishes bool
	}{
		{nil, process.Auto, true},
		{[]string{"timeout", "1h"}, process.Auto, true},
		{[]string{"sh", "-c", dies, "sh"}, process.Auto, true},
		{[]string{"timeout", "1h", "/bin/sh", "-c", traps, "sh"}, process.Auto, true},
		{[]string{worker, "-c", dies, "sh"}, process.Auto, true},
		{[]string{"sh", "-c", dies, "sh"}, process.First, true},
		{nil, process.All, false},
	} {
		r := start(t, parentOfAJob, func(o *process.Options) {
			o.Command, o.StopScope = slices.Concat(c.wrappers, []string{worker}, o.Command[1:]), c.scope
		})
		r.await("starting running")
		r.Stop(t.Context())
		if _, err := os.Stat(filepath.Join(r.folder, "finished")); (err == nil) != c.finishes {
			t.Errorf("below %q, with the scope %d, the job has finished: %t", c.wrappers, c.scope, err == nil)
		}
	}
}

func TestAProgramThatOutlivesItsShellGetsOneSignal(t *testing.T) {
	t.Parallel()
	slow := make(chan []string, 1)
	r := start(t, `trap 'echo >>"$1/signals"' TERM; touch "$1/ready"; until test -e "$1/go"; do sleep 0.01; done`, func(o *process.Options) {
		o.Command = append([]string{"sh", "-c", `"$@"; exit`, "sh"}, o.Command...)
		o.Stop, o.OnSlowStop = 300*time.Millisecond, func(names []string) { slow <- names } // after many looks at it
	})
	r.await("starting running")
	go r.Stop(context.Background())
	<-slow
	if err := os.WriteFile(filepath.Join(r.folder, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	<-r.ended
	if signals, err := os.ReadFile(filepath.Join(r.folder, "signals")); len(signals) != 1 {
		t.Errorf("it has got %d signals: %v", len(signals), err)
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
