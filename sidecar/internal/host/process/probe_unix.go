//go:build unix

package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// Probe runs a short command, and returns nil if it exits with 0. The error has the start of its output.
// The command and its process group are killed when ctx is done.
func Probe(ctx context.Context, command, env []string) error {
	path, err := exec.LookPath(command[0])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return notFound(command[0], err)
	}
	from, to, err := os.Pipe()
	if err != nil {
		return err
	}
	defer from.Close()
	c, err := children.start(&exec.Cmd{Path: path, Args: command, Env: env, Stdout: to, Stderr: to, SysProcAttr: &syscall.SysProcAttr{Setpgid: true}})
	_ = to.Close()
	if err != nil {
		return notFound(command[0], err)
	}
	output := make(chan string)
	go func() { output <- readStart(from) }()
	var exit *Exit
	select {
	case exit = <-c.ended:
	case <-ctx.Done():
		_ = syscall.Kill(-c.pid, syscall.SIGKILL) // it may have ended
		exit = <-c.ended
	}
	_ = from.SetReadDeadline(time.Now().Add(outputDelay))
	switch said := <-output; {
	case exit.Code() == 0:
		return nil
	case ctx.Err() != nil:
		return errors.New("it did not end in time")
	case said != "":
		return fmt.Errorf("it %v: %q", exit, said)
	}
	return fmt.Errorf("it %v", exit)
}

// outputDelay ends the wait for the output of a command whose descendants keep the pipe open.
const outputDelay = 100 * time.Millisecond

// readStart returns the first bytes of an output, and discards the rest so that the writer can go on.
func readStart(output io.Reader) string {
	const kept = 200
	start, _ := io.ReadAll(io.LimitReader(output, kept)) // a deadline ends it too
	_, _ = io.Copy(io.Discard, output)
	return strings.TrimSpace(string(start))
}
