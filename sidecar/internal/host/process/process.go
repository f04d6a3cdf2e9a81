// Package process runs one command next to the sidecar: it starts it, waits until it is ready,
// starts it again when that is asked for, and stops it. It knows commands and signals, and nothing
// about requests.
package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"
)

// State is the state of a command.
type State uint8

// The states of a command.
const (
	Asleep   State = iota // not running; Wake starts it
	Starting              // running, not ready yet
	Running               // ready
	Stopping              // has got the stop signal
	Failed                // not running; it is started again after a pause
	Ended                 // not running, and not started again
)

func (s State) String() string {
	return [...]string{"asleep", "starting", "running", "stopping", "failed", "ended"}[s]
}

// Scope says which processes get the stop signal at once. The others get it if they outlive those.
type Scope uint8

// The scopes of the stop signal.
const (
	Auto  Scope = iota // the command; if that is a wrapper such as a shell, the programs that it runs
	All                // the command and its descendants
	First              // the command
)

// Options configures a Process. All fields but the functions and the conditions are required.
type Options struct {
	Command []string // program and arguments
	Env     []string
	// MoreEnv returns variables that are known only when the command starts, and replace those of Env.
	// A PATH among them applies to the command too. Optional.
	MoreEnv func() []string

	// Ready returns nil if the command is ready. Run calls it again and again while the command
	// starts, with growing pauses, which are shorter after a refused connection.
	Ready func(context.Context) error
	// Occupied returns an error if the command could not start now, such as one about a port that
	// another process uses. Optional.
	Occupied func() error
	// Start limits the time until the command is ready. Without Restart and OnDemand, a command that
	// takes longer goes on: it may be a job that never accepts connections.
	Start time.Duration
	// Stop is the time from the stop signal to SIGKILL for a command that has failed. One that is put to
	// sleep may take longer, until Wake is called. After Process.Stop, only its context sets a limit.
	Stop time.Duration
	// OnSlowStop receives the names of the processes that are still waited for after Stop.
	OnSlowStop func(names []string)

	StopSignal syscall.Signal // 0: SIGTERM
	StopScope  Scope
	Terminal   *Terminal // nil: the command is never in the foreground of one

	Restart  bool // start the command again after it has ended by itself
	OnDemand bool // start the command only after Wake, also after it has ended by itself; failed starts are retried

	// Until it has been ready once, a command may be a job, which must not be repeated.
	MayFinish bool // until then, a command that exits with 0 is not started again, except with Restart
	OneOff    bool // until then, a command is neither started again nor stopped after Start

	// Recovering reports whether the command is waiting out an outage. The pause after a start that has
	// exceeded Start then does not grow, so that the end of the outage is noticed soon. Optional.
	Recovering func() bool

	// OnChange receives every change of state before it takes effect, one call at a time: requests
	// are held back before the command stops, and released when it is ready.
	OnChange func(Change)
}

// Change is a change of state.
type Change struct {
	State State
	PID   int           // 0 if nothing runs
	After time.Duration // since the start of the command; 0 if it never ran
	Exit  *Exit         // how the command has ended, if it has
	Err   error         // why it is not ready; nil if it is or was
	Pause time.Duration // with Failed: until the next start is allowed
}

// Process runs a command, one instance at a time. Its methods may be called from any goroutine.
type Process struct {
	options Options
	path    string
	wake    chan struct{} // buffers one signal
	sleep   chan struct{} // likewise
	kill    chan struct{} // likewise
	stop    chan struct{} // closed by Stop
	done    chan struct{} // closed when Run returns

	stopOnce sync.Once
	wasReady bool // an instance has been ready; only Run uses it

	mu      sync.Mutex // guards current
	current *instance  // nil if nothing runs
}

// New returns a Process, and an error if the program does not exist. It starts nothing.
func New(o Options) (*Process, error) {
	path, err := exec.LookPath(o.Command[0])
	if err != nil && !errors.Is(err, exec.ErrDot) { // shells accept relative directories in PATH
		return nil, notFound(o.Command[0], err)
	}
	o.StopSignal = cmp.Or(o.StopSignal, syscall.SIGTERM)
	return &Process{
		options: o, path: path,
		wake: make(chan struct{}, 1), sleep: make(chan struct{}, 1), kill: make(chan struct{}, 1),
		stop: make(chan struct{}), done: make(chan struct{}),
	}, nil
}

// NotFoundError reports that a command does not exist or cannot be executed.
type NotFoundError struct {
	Command string
	Err     error
}

func (e *NotFoundError) Error() string {
	if strings.Contains(e.Command, " ") && !errors.Is(e.Err, os.ErrPermission) {
		return e.reason() + `; if it has arguments, list each on its own: ["node", "app.js"] in a file, node,app.js in a variable`
	}
	return e.reason()
}

func (e *NotFoundError) reason() string {
	switch {
	case errors.Is(e.Err, exec.ErrNotFound):
		return fmt.Sprintf("the command %q was not found in PATH", e.Command)
	case errors.Is(e.Err, os.ErrPermission):
		return fmt.Sprintf("the command %q cannot be executed: it is a directory or is not executable (chmod +x)", e.Command)
	}
	return fmt.Sprintf("the command %q cannot be executed: %v", e.Command, e.Err)
}

func (e *NotFoundError) Unwrap() error { return e.Err }

func notFound(command string, err error) error {
	if failed, ok := errors.AsType[*exec.Error](err); ok {
		err = failed.Err
	}
	return &NotFoundError{command, err}
}

// Wake starts a command that is asleep. It returns at once, and can be called for every request.
func (p *Process) Wake() { notify(p.wake) }

// Sleep stops a command that is ready, until Wake is called.
func (p *Process) Sleep() { notify(p.sleep) }

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Stop asks the command and everything that it has started to stop, and kills them when ctx is done.
// It returns when they have ended.
func (p *Process) Stop(ctx context.Context) {
	p.stopOnce.Do(func() { close(p.stop) })
	defer context.AfterFunc(ctx, func() { notify(p.kill) })()
	<-p.done
}

// Forward sends a signal to the command, if it runs, and not to the processes that it has started.
func (p *Process) Forward(s os.Signal) {
	if i := p.running(); i != nil && !isClosed(i.ended) {
		i.tree.signalRoot(s)
	}
}

// Kill ends the command and everything that it has started at once, and prevents further starts.
func (p *Process) Kill() {
	p.stopOnce.Do(func() { close(p.stop) })
	if i := p.running(); i != nil {
		i.tree.kill()
		<-i.ended // the terminal is back
	}
}

// Listeners returns the TCP addresses on which the command and its descendants listen, on Linux.
func (p *Process) Listeners() []string {
	if i := p.running(); i != nil {
		return i.tree.listeners()
	}
	return nil
}

func (p *Process) running() *instance {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current
}

// Pauses between a failure and the next start. They double while the command fails.
const (
	firstPause = 250 * time.Millisecond
	maxPause   = 30 * time.Second
	// stable is the running time after which a crash has a new cause, and shortRun the one below
	// which a command is not started again at once, even if it has ended in good order.
	stable   = 10 * time.Second
	shortRun = time.Second
)

// Run runs the command until Stop is called, or until it has ended by itself and is not to be
// started again. It returns how the last instance has ended; nil if there was none.
func (p *Process) Run() *Exit {
	defer close(p.done)
	var last *Exit
	pause := time.Duration(0)
	for asleep := p.options.OnDemand; ; {
		if asleep && !p.awaitWake() {
			return last
		}
		outcome := p.runOnce()
		if outcome.exit != nil {
			last = outcome.exit
		}
		switch {
		case isClosed(p.stop), outcome.exit != nil && outcome.exit.Interrupted:
			p.report(Change{State: Ended, Exit: outcome.exit, After: outcome.lasted})
			return last
		case outcome.slept:
			p.report(Change{State: Asleep, Exit: outcome.exit, After: outcome.lasted})
			asleep, pause = true, 0
			continue
		case !p.startsAgain(), p.hasFinished(outcome):
			p.report(Change{State: Ended, Exit: outcome.exit, Err: outcome.err, After: outcome.lasted})
			return last
		case outcome.err == nil && outcome.exit.Code() == 0 && p.options.OnDemand && !p.options.Restart:
			p.report(Change{State: Asleep, Exit: outcome.exit, After: outcome.lasted})
			asleep, pause = true, 0
			continue
		case outcome.err == nil && (outcome.lasted >= stable || !outcome.exit.isCrash()):
			pause = 0
			if outcome.lasted < shortRun {
				pause = firstPause
			}
		case outcome.lasted >= p.options.Start && p.options.Recovering != nil && p.options.Recovering():
			pause = firstPause
		default:
			pause = min(max(2*pause, firstPause), maxPause)
		}
		p.report(Change{State: Failed, Exit: outcome.exit, Err: outcome.err, After: outcome.lasted, Pause: pause})
		if !p.wait(pause) {
			return last
		}
		if asleep = !p.options.Restart && outcome.err == nil; asleep {
			p.report(Change{State: Asleep})
		}
	}
}

// startsAgain reports whether another instance may follow the current one.
func (p *Process) startsAgain() bool {
	return (p.options.Restart || p.options.OnDemand) && (p.wasReady || !p.options.OneOff)
}

// hasFinished reports whether an instance was a job that has succeeded.
func (p *Process) hasFinished(o outcome) bool {
	return p.options.MayFinish && !p.options.Restart && !p.wasReady && o.succeeded
}

// drain removes a signal that is out of date.
func drain(c chan struct{}) {
	select {
	case <-c:
	default:
	}
}

func (p *Process) report(c Change) { p.options.OnChange(c) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// awaitWake waits for Wake, and reports false if Stop was called first.
func (p *Process) awaitWake() bool {
	select {
	case <-p.wake:
		return true
	case <-p.stop:
		return false
	}
}

// wait waits for a time, and reports false if Stop was called first.
func (p *Process) wait(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-p.stop:
		return false
	}
}
