//go:build integration

package compose_test

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"outrider/integration/testkit/testcache"
)

func TestMain(m *testing.M) {
	testcache.Disable()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	if bench, err = newWorkbench(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	context.AfterFunc(ctx, func() {
		bench.clear()
		os.Exit(1)
	})
	defer bench.clear()
	if err := bench.build(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	code := m.Run()
	if err := writeReport(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// parallel lets a test run beside others, except in a measurement. Each has its own project, network
// and ports.
func parallel(t *testing.T) {
	if !measuring() {
		t.Parallel()
	}
}
