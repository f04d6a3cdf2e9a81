package process

import (
	"fmt"
	"syscall"
)

// Exit describes how a command has ended.
type Exit struct {
	Status int            // exit status; 0 if a signal ended it
	Signal syscall.Signal // that ended it; 0 if none did
	// LeftBehind reports that processes which the command had started were still running: it has
	// probably gone into the background.
	LeftBehind bool
	// Interrupted reports that the command has ended after Ctrl-C.
	Interrupted bool
	// Killed reports that the command or a descendant has not stopped in time, and has got SIGKILL.
	Killed bool
}

// signalBase is added to the number of a signal to form an exit code, as shells do.
const signalBase = 128

// Code returns the exit code that a shell would report.
func (e *Exit) Code() int {
	if e.Signal != 0 {
		return signalBase + int(e.Signal)
	}
	return e.Status
}

// By reports whether the command has died of a signal, or has exited with the code that says so.
func (e *Exit) By(s syscall.Signal) bool { return e.Code() == signalBase+int(s) }

// isCrash reports whether the command has neither ended in good order nor been asked to end.
func (e *Exit) isCrash() bool {
	return e.Code() != 0 && e.Signal != syscall.SIGTERM && e.Signal != syscall.SIGINT
}

func (e *Exit) String() string {
	if e.Signal != 0 {
		return fmt.Sprintf("was terminated by signal %d (%v)", int(e.Signal), e.Signal)
	}
	return fmt.Sprintf("exited with code %d", e.Status)
}
