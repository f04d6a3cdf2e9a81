// Command soak runs three sidecars, built with the race detector, under everything at
// once: clients of every protocol that disconnect at any time, backends that stop,
// stall, refuse and abort, changing configurations and scripts, some of them broken,
// replaced certificates, and restarts. Failed requests are expected. Never acceptable
// are: a response with another request's bytes, a missing response, an impossible
// status, a data race, a crash, and resources that are not released at the end.
//
// Calm phases in between let the sidecars return to one processor. The report counts how
// often their number of processors rose and fell, and the run fails unless it did both.
//
// go run ./integration/measure/soak -for 10m
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"outrider/integration/tools/command"
	"outrider/integration/tools/program"
)

func main() { command.Main("soak", run) }

func run(ctx context.Context, arguments []string, out, progress io.Writer) error {
	flags := flag.NewFlagSet("soak", flag.ContinueOnError)
	flags.SetOutput(progress)
	long := flags.Duration("for", time.Minute, "how long")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	folder, err := os.MkdirTemp("", "soak")
	if err != nil {
		return err
	}
	binary, err := program.Build(folder, "-race")
	if err != nil {
		return err
	}
	t := newTally(out)
	err = soak(ctx, newStage(folder, binary, t), *long)
	t.write()
	if n := t.wrong.Load(); n > 0 {
		err = errors.Join(err, fmt.Errorf("%d things went wrong", n))
	}
	if err != nil {
		return fmt.Errorf("%w; logs and configurations are in %s", err, folder)
	}
	return os.RemoveAll(folder)
}

func soak(ctx context.Context, s *stage, long time.Duration) error {
	if err := s.open(); err != nil {
		return err
	}
	defer s.kill()
	ctx, cancel := context.WithTimeout(ctx, long)
	defer cancel()
	s.rage(ctx)
	return errors.Join(s.settle(), s.tally.processorsChanged())
}
