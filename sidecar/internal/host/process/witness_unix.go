//go:build unix

package process

import (
	"os"
	"os/exec"
	"syscall"
)

// witness is a shell that waits in the command's process group, and dies of Ctrl-C. A terminal
// signals only its foreground group, and the command's exit code tells nothing: gunicorn's is 0.
// The zero value stands for a system without a shell, and never ends.
type witness struct {
	child
	input *os.File
}

func startWitness(group int) witness {
	from, input, err := os.Pipe()
	if err != nil {
		return witness{}
	}
	defer from.Close()
	// The command may already be reading the terminal. If that suspended the witness between fork and
	// exec, start would never return. SIGSTOP cannot be blocked: if the whole group gets it at that
	// moment, this process waits until the group gets SIGCONT.
	defer blockJobControl()()
	c, err := children.start(&exec.Cmd{
		Path: shell, Args: []string{"sh", "-c", "trap '' " + witnessIgnores + "; read line", "wait-for-ctrl-c"},
		Env: []string{}, Stdin: from, SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Pgid: group},
	})
	if err != nil {
		_ = input.Close()
		return witness{}
	}
	return witness{*c, input}
}

// sawTerminalAccess reports whether a member of the group has used the terminal from the background.
// The witness blocks those signals, so they stay pending until the group gets SIGCONT.
func (w witness) sawTerminalAccess() bool {
	return w.input != nil && hasSignal(w.pid, pendingSignals, syscall.SIGTTIN, syscall.SIGTTOU)
}

// stop ends the witness, and reports whether SIGINT has reached it first.
func (w witness) stop() bool {
	if w.input == nil {
		return false
	}
	_ = w.input.Close()
	for {
		select {
		case <-w.stopped:
			_ = syscall.Kill(w.pid, syscall.SIGCONT)
		case exit := <-w.ended:
			return exit.By(syscall.SIGINT)
		}
	}
}
