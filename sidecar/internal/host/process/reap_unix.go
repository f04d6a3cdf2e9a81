//go:build unix

package process

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
)

// family hands the exit status of each child to whoever waits for it. A subreaper, such as
// process 1, is also the parent of orphans, which stay as zombies unless it collects their status.
type family struct {
	mu      sync.Mutex // guards the fields below; held while a child is started
	reaping bool       // ReapOrphans collects every exit status
	waiting map[int]*child
}

//nolint:gochecknoglobals // the children belong to the process
var children = family{waiting: make(map[int]*child)}

// child is a process that this package has started.
type child struct {
	pid     int
	stopped chan syscall.Signal // buffers the signal that has suspended it
	ended   chan *Exit          // buffers the one result
}

// start starts a command whose standard streams are files.
func (f *family) start(cmd *exec.Cmd) (*child, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c := &child{pid: cmd.Process.Pid, stopped: make(chan syscall.Signal, 1), ended: make(chan *Exit, 1)}
	_ = cmd.Process.Release() // its Wait does not report a suspension
	f.waiting[c.pid] = c
	if !f.reaping {
		go f.await(c.pid)
	}
	return c, nil
}

// await collects the status of one child until it has ended.
func (f *family) await(pid int) {
	for {
		_, status, _ := wait(pid, 0)
		f.mu.Lock()
		f.deliver(pid, status)
		f.mu.Unlock()
		if !status.Stopped() {
			return
		}
	}
}

func wait(pid, flags int) (changed int, status syscall.WaitStatus, err error) {
	for {
		changed, err = syscall.Wait4(pid, &status, flags|syscall.WUNTRACED, nil)
		if !errors.Is(err, syscall.EINTR) && !status.Continued() { // on macOS, SIGSTOP looks like the latter
			return changed, status, err
		}
		status = 0
	}
}

// deliver passes a status on, unless it is that of an orphan. The caller holds mu.
func (f *family) deliver(pid int, status syscall.WaitStatus) {
	c := f.waiting[pid]
	switch {
	case c == nil:
	case status.Stopped():
		select {
		case c.stopped <- status.StopSignal():
		default:
		}
	default:
		delete(f.waiting, pid)
		c.ended <- &Exit{Status: max(status.ExitStatus(), 0), Signal: max(status.Signal(), 0)}
	}
}

// unlessStopped calls resume unless c.stopped holds a signal. ReapOrphans collects no status meanwhile,
// and SIGCONT discards one that is not collected, so no outdated signal follows.
func (f *family) unlessStopped(c *child, resume func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(c.stopped) == 0 {
		resume()
	}
}

// hasAdopted reports whether a child of this process was started by another one.
func (f *family) hasAdopted(pid int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reaping && f.waiting[pid] == nil
}

// ReapOrphans collects the exit status of every child until ctx is done. Nothing outside this
// package may wait for a child meanwhile.
func ReapOrphans(ctx context.Context) {
	exited := make(chan os.Signal, 1)
	signal.Notify(exited, syscall.SIGCHLD)
	defer signal.Stop(exited)
	for {
		children.reap() // first: children may have exited before the notification began
		select {
		case <-exited:
		case <-ctx.Done():
			return
		}
	}
}

// CollectAll makes ReapOrphans responsible for the children that are started from now on. On
// Linux, this process also becomes the parent of their orphans, so that it can stop them.
func CollectAll() {
	becomeSubreaper()
	children.mu.Lock()
	defer children.mu.Unlock()
	children.reaping = true
}

func (f *family) reap() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		pid, status, err := wait(-1, syscall.WNOHANG)
		if err != nil || pid <= 0 {
			return
		}
		f.deliver(pid, status)
	}
}
