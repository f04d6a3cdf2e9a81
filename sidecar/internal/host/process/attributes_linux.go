package process

import (
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// attributes also has the kernel end the command if the sidecar is killed: nothing else would free
// the command's port for the next start.
func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// becomeSubreaper makes this process the parent of its orphaned descendants, if the system allows it.
func becomeSubreaper() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

// witnessIgnores lacks SIGTTIN and SIGTTOU, which are blocked: ignoring a signal discards it if it is pending.
const witnessIgnores = "HUP QUIT TERM USR1 USR2 TSTP"

// blockJobControl blocks the signals that suspend a job, for the calling goroutine and the processes
// that it starts, until restore is called.
func blockJobControl() (restore func()) {
	runtime.LockOSThread()
	var blocked, before unix.Sigset_t
	blocked.Val[0] = 1<<(unix.SIGTSTP-1) | 1<<(unix.SIGTTIN-1) | 1<<(unix.SIGTTOU-1)
	_ = unix.PthreadSigmask(unix.SIG_BLOCK, &blocked, &before) // fails only for invalid arguments
	return func() {
		_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
		runtime.UnlockOSThread()
	}
}
