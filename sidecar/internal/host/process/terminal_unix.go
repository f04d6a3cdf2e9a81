//go:build unix

package process

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// Terminal shares the controlling terminal with a command, so that the user's shell sees both as one
// job. While that job is in the foreground, the command's process group has the terminal; when the
// command is suspended, so is this process. A nil Terminal does nothing.
type Terminal struct {
	fd      int
	signals chan os.Signal
	nohup   bool
	// piped means that other programs of the job, such as a pager, may need the terminal. The
	// command then gets it only when it tries to use it.
	piped   bool
	witness witness // of the goroutine that calls start and wait

	mu          sync.Mutex  // guards the fields below
	group       int         // of the command; 0 if none runs
	lent        bool        // the command has the terminal
	modes       *term.State // from before the command had it
	foreground  bool        // the job was in the foreground at the last look
	suspended   bool        // the command waits for SIGCONT
	jobStopped  bool        // Ctrl-Z has reached the other programs of the job
	stopping    bool        // the sidecar has got a stop signal
	interrupted bool        // Ctrl-C ends the sidecar
	jobMissed   bool        // and has not reached the other programs of the job
}

// OpenTerminal returns the controlling terminal; nil if there is none. Call it before SIGHUP gets a
// handler, which hides nohup.
func OpenTerminal() *Terminal {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	t := &Terminal{
		fd: fd, signals: make(chan os.Signal, 4), nohup: signal.Ignored(syscall.SIGHUP),
		piped: !term.IsTerminal(syscall.Stdin) || isPipe(os.Stdout) || isPipe(os.Stderr),
	}
	t.foreground = t.owned()
	signal.Notify(t.signals, syscall.SIGTSTP, syscall.SIGCONT)
	return t
}

func isPipe(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0
}

// ErrHangup reports that the terminal was closed while the sidecar was in its foreground.
var ErrHangup = errors.New("the terminal was closed")

// terminalPoll is the time between two looks at the terminal. No signal announces `fg` for a job
// that runs, and not every shell passes a hangup on.
const terminalPoll = 200 * time.Millisecond

// Run follows the shell's job control until ctx is done or the terminal is closed. The only error
// is ErrHangup.
func (t *Terminal) Run(ctx context.Context) error {
	if t == nil {
		return nil
	}
	look := time.NewTicker(terminalPoll)
	defer look.Stop()
	for {
		var received os.Signal
		select {
		case received = <-t.signals:
		case <-look.C:
		case <-ctx.Done():
			return nil
		}
		if closed, foreground := t.update(received); closed && foreground {
			return ErrHangup
		} else if closed {
			return nil
		}
	}
}

// update handles a signal, which may be nil, and a change of the terminal's foreground group.
func (t *Terminal) update(received os.Signal) (closed, foreground bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, err := t.owner(); err != nil {
		t.resume()
		return true, t.foreground
	}
	owned := t.owned()
	t.foreground = owned || t.lent
	switch {
	case received == syscall.SIGTSTP && t.group != 0:
		t.jobStopped = true
		_ = syscall.Kill(-t.group, syscall.SIGTSTP)
	case isTerminalAccess(received) && t.foreground: // by another program of the pipeline
		t.reclaim()
	case (received == syscall.SIGTSTP || isTerminalAccess(received)) && hasJobControl():
		_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	case t.group != 0 && (received == syscall.SIGCONT || !t.suspended):
		if owned && !t.piped {
			t.lend()
		}
		t.resume()
	}
	return false, t.foreground
}

// start starts a command, in the foreground if this process is there.
func (t *Terminal) start(cmd *exec.Cmd) (*child, error) {
	if t == nil {
		return children.start(cmd)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.owned() && !t.piped {
		t.noteLent()
		cmd.SysProcAttr.Foreground, cmd.SysProcAttr.Ctty = true, t.fd
	}
	// This process ignores SIGTTOU, to log and to reclaim the terminal. The command would inherit
	// that, but not a handler.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTTOU)
	c, err := children.start(cmd)
	signal.Ignore(syscall.SIGTTOU)
	if err != nil {
		t.reclaim()
		return nil, err
	}
	t.group, t.witness = c.pid, startWitness(c.pid)
	return c, nil
}

// wait returns when a command has ended. Ctrl-C counts as the cause for the time of grace.
func (t *Terminal) wait(c *child, grace time.Duration) *Exit {
	if t == nil {
		return <-c.ended
	}
	var pressed time.Time
	look := time.NewTicker(terminalPoll)
	defer look.Stop()
	for {
		select {
		case <-look.C:
			if t.witness.sawTerminalAccess() {
				t.descendantWaits(c)
			}
		case s := <-c.stopped:
			t.commandStopped(s)
		case exit := <-t.witness.ended:
			_ = t.witness.input.Close()
			if t.witness = (witness{}); exit.By(syscall.SIGINT) {
				pressed, t.witness = time.Now(), startWitness(c.pid)
			}
		case exit := <-c.ended:
			witnessed := t.witness.stop() || time.Since(pressed) < grace
			exit.Interrupted = t.commandEnded(witnessed, exit.By(syscall.SIGINT))
			return exit
		}
	}
}

// commandStopped gives the terminal to a command that needs it, or else suspends the whole job.
func (t *Terminal) commandStopped(s syscall.Signal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s == syscall.SIGSTOP && (!t.lent || !hasJobControl()) {
		return // its sender resumes it
	}
	t.suspended = true
	switch wantsTerminal := isTerminalAccess(s); {
	case wantsTerminal && t.canLend():
		t.lendAndResume()
	case wantsTerminal && t.stopping: // the stop signal resumes it
	case wantsTerminal:
		t.lent = false
		_ = syscall.Kill(0, syscall.SIGTTIN)
	case !hasJobControl():
		t.resume()
	case t.jobStopped:
		t.lent, t.jobStopped = false, false
		_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP) // SIGTSTP has a handler
	default:
		t.lent = false // the shell takes the terminal
		_ = syscall.Kill(0, syscall.SIGSTOP)
	}
}

// descendantWaits gives the terminal to a command that was not suspended when one of its processes
// tried to use it: su and timeout(1) keep running, and gunicorn adds a worker for every SIGTTIN.
// A command that was suspended is left to commandStopped, because a second SIGCONT could undo a Ctrl-Z.
func (t *Terminal) descendantWaits(c *child) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.canLend() {
		children.unlessStopped(c, func() {
			t.suspended = true
			t.lendAndResume()
		})
	}
}

// canLend reports whether this process or the command is in the foreground.
func (t *Terminal) canLend() bool {
	owner, _ := t.owner()
	return t.owned() || owner == t.group
}

func (t *Terminal) lendAndResume() {
	if t.lend(); t.piped {
		signal.Notify(t.signals, syscall.SIGTTIN, syscall.SIGTTOU) // see update
	}
	t.resume()
}

// isTerminalAccess reports whether a signal means that a background process has used the terminal.
func isTerminalAccess(s os.Signal) bool { return s == syscall.SIGTTIN || s == syscall.SIGTTOU }

// hasJobControl reports whether a shell could resume this process. None can in `docker run -it`.
func hasJobControl() bool {
	session, err := unix.Getsid(0)
	return err == nil && session != syscall.Getpgrp()
}

// commandEnded reclaims the terminal, and reports whether Ctrl-C has ended the command.
func (t *Terminal) commandEnded(witnessed, bySIGINT bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lent && (witnessed || bySIGINT) {
		t.interrupted, t.jobMissed = true, witnessed
	}
	byCtrlC := t.lent && t.interrupted
	t.reclaim()
	t.group, t.suspended = 0, false
	return byCtrlC
}

// NoteStop notes that this process has got a stop signal. SIGINT while it has the terminal is Ctrl-C,
// and the command is then stopped with SIGINT as well.
func (t *Terminal) NoteStop(s os.Signal) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopping, t.interrupted = true, t.interrupted || s == syscall.SIGINT && t.owned()
}

// Interrupted reports whether Ctrl-C is ending the sidecar.
func (t *Terminal) Interrupted() bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.interrupted
}

// Close passes a Ctrl-C that has ended the command on to the rest of the job, such as make or a
// script. Call it just before the process exits with a code. If that stands for SIGINT, the process
// dies of the signal: only then does a shell leave its loop or script.
func (t *Terminal) Close(code int) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = unix.Close(t.fd)
	dies := t.interrupted && code == signalBase+int(syscall.SIGINT) && os.Getpid() != 1
	if dies {
		signal.Reset(syscall.SIGINT)
	} else {
		signal.Ignore(syscall.SIGINT)
	}
	if t.jobMissed {
		_ = syscall.Kill(0, syscall.SIGINT)
	}
	if dies {
		_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
		time.Sleep(time.Second) // another thread may receive it
	}
}

// owner returns the foreground process group.
func (t *Terminal) owner() (int, error) { return unix.IoctlGetInt(t.fd, unix.TIOCGPGRP) }

// owned reports whether this process has the terminal, and may pass it on.
func (t *Terminal) owned() bool {
	owner, err := t.owner()
	return err == nil && owner == syscall.Getpgrp() && !t.nohup
}

func (t *Terminal) lend() {
	t.noteLent()
	t.setOwner(t.group)
}

func (t *Terminal) setOwner(group int) {
	signal.Ignore(syscall.SIGTTOU)
	_ = unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, group) // the group or the terminal may be gone
}

func (t *Terminal) noteLent() {
	t.lent, t.foreground = true, true
	if t.modes == nil {
		t.modes, _ = term.GetState(t.fd)
	}
}

// reclaim takes the terminal back, and restores its modes: Ctrl-C does not work in raw mode.
func (t *Terminal) reclaim() {
	if t.lent && t.modes != nil {
		t.setOwner(syscall.Getpgrp())
		_ = term.Restore(t.fd, t.modes)
		_ = syscall.Kill(0, syscall.SIGCONT) // another program of the job may wait for it
	}
	t.lent, t.modes = false, nil
}

func (t *Terminal) resume() {
	if t.suspended {
		t.suspended = false
		_ = syscall.Kill(-t.group, syscall.SIGCONT)
	}
}
