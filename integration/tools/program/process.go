package program

import (
	"os/exec"
	"syscall"
	"testing"
	"time"

	"outrider/integration/tools/poll"
)

// Process is a running command: the program, or a server that a test needs.
type Process struct {
	Command *exec.Cmd
	Log     *Log // standard output and error

	ended chan struct{} // closed when err is set
	err   error
}

// Start starts a command, and stops it when the test ends. A test that fails shows the output.
// If command.Stderr is a *Log, the output is added to it.
func Start(t testing.TB, command *exec.Cmd) *Process {
	t.Helper()
	log, given := command.Stderr.(*Log)
	if !given {
		log = new(Log)
	}
	command.Stdout, command.Stderr = log, log
	command.WaitDelay = poll.Timeout // a child of the process may keep the output open
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	p := &Process{Command: command, Log: log, ended: make(chan struct{})}
	go func() {
		p.err = command.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		_ = p.Stop()
		if t.Failed() {
			t.Logf("the output of %s:\n%s", command, log)
		}
	})
	return p
}

// Serve is Start for a command that must exit with code 0 when the test ends.
func Serve(t testing.TB, command *exec.Cmd) *Process {
	t.Helper()
	p := Start(t, command)
	t.Cleanup(func() {
		if err := p.Stop(); err != nil {
			t.Errorf("%s ended with: %v", command, err)
		}
	})
	return p
}

// Stop sends SIGTERM and waits like Wait. It kills a process that outlasts poll.Timeout.
func (p *Process) Stop() error {
	_ = p.Command.Process.Signal(syscall.SIGTERM) // fails only if the process has ended
	defer time.AfterFunc(poll.Timeout, p.Kill).Stop()
	return p.Wait()
}

// Kill kills the process and waits until it has ended.
func (p *Process) Kill() {
	_ = p.Command.Process.Kill() // fails only if the process has ended
	<-p.ended
}

// Wait waits until the process has ended, and returns an error unless its exit code is 0.
func (p *Process) Wait() error {
	<-p.ended
	return p.err
}

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}
