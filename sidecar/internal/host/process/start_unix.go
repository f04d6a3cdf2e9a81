//go:build unix

package process

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

const shell = "/bin/sh"

// start starts the command in a process group of its own, with the standard streams of this process.
func (i *instance) start(path string, o *Options) error {
	env := o.Env
	if o.MoreEnv != nil {
		more := o.MoreEnv()
		env, path = slices.Concat(env, more), cmp.Or(lookPath(o.Command[0], more), path)
	}
	started := make(chan error)
	go func() {
		// The command gets SIGKILL when this thread ends (see attributes), so the thread waits.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		i.tree = newTree()
		c, err := o.Terminal.start(newCommand(path, o.Command, env))
		if errors.Is(err, syscall.ENOEXEC) { // a script without #!, as in execvp(3)
			c, err = o.Terminal.start(newCommand(shell, slices.Concat([]string{shell, path}, o.Command[1:]), env))
		}
		if err != nil {
			started <- err
			return
		}
		i.pid, i.tree.root = c.pid, c.pid
		started <- nil
		i.exit = o.Terminal.wait(c, o.Stop)
		close(i.ended)
	}()
	return <-started
}

// lookPath returns the program of that name on the PATH among some variables; "" if there is none.
func lookPath(name string, variables []string) string {
	for _, variable := range variables {
		dirs, isPath := strings.CutPrefix(variable, "PATH=")
		if !isPath || strings.Contains(name, "/") {
			continue
		}
		for _, dir := range filepath.SplitList(dirs) {
			if path, err := exec.LookPath(cmp.Or(dir, ".") + "/" + name); err == nil {
				return path
			}
		}
	}
	return ""
}

func newCommand(path string, arguments, env []string) *exec.Cmd {
	return &exec.Cmd{Path: path, Args: arguments, Env: env, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, SysProcAttr: attributes()}
}
