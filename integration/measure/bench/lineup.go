package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"
)

// settling lets a contender get over its start: Outrider uses all processors at first, and returns to
// one after some calm seconds.
const settling = 8 * time.Second

// runner is a contender that stays up while others are measured, with its client.
type runner struct {
	*proxy
	client *client
}

// lineUp starts all contenders, lets them settle under the scenario's load, calls do with them in the
// order of the entries, and ends them.
func (b *bench) lineUp(ctx context.Context, do func([]runner) error) (err error) {
	// The clients run in this process. With one processor and few collections, they take little from the contenders.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(1000))

	var started []*proxy
	defer func() {
		for _, p := range started {
			if err = errors.Join(err, p.stop()); err != nil && p.lastWords() != "" {
				err = fmt.Errorf("%w\n%s:%s", err, p.name, p.lastWords())
			}
		}
	}()
	var runners []runner
	for _, e := range b.entries {
		group, err := b.startGroup(ctx, e)
		started = append(started, group...)
		if err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
		r := runner{proxy: group[0], client: b.clientOf(group[0])}
		defer r.client.close()
		runners = append(runners, r)
	}
	if err := b.settle(ctx, runners); err != nil {
		return fmt.Errorf("warm-up: %w", err)
	}
	return do(runners)
}

// takeTurnsSettled is takeTurns with the same processes in all rounds, so that it does not measure their start.
func (b *bench) takeTurnsSettled(ctx context.Context) (results, error) {
	all := make(results, len(b.entries))
	return all, b.lineUp(ctx, func(runners []runner) error {
		return inTurns(b.rounds*len(runners), func(turn int) error {
			i := turn % len(runners)
			ctx, cancel := limit(ctx, b.duration+warmup)
			defer cancel()
			if _, err := b.load(ctx, runners[i].proxy, warmup); err != nil {
				return fmt.Errorf("%s: warm-up: %w", runners[i].name, err)
			}
			m, err := b.measure(b, ctx, runners[i].proxy)
			if err != nil {
				return fmt.Errorf("%s: %w", runners[i].name, err)
			}
			b.note(all, i, m)
			return nil
		})
	})
}

// settle warms up all runners at once. They share the scenario's rate, so that the machine stays calm.
func (b *bench) settle(ctx context.Context, runners []runner) error {
	d := settling
	if b.quick {
		d = warmup
	}
	ctx, cancel := limit(ctx, d)
	defer cancel()
	return atOnce(len(runners), func(i int) error {
		if _, err := runners[i].client.arrive(ctx, b.rate/len(runners), d); err != nil {
			return fmt.Errorf("%s: %w", runners[i].name, err)
		}
		return nil
	})
}

// limit returns a context for a load that should take d.
func limit(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, d+slack, errors.New("it took too long"))
}

// atOnce calls do with each number below n, concurrently.
func atOnce(n int, do func(i int) error) error {
	errs := make([]error, n)
	var tasks sync.WaitGroup
	for i := range n {
		tasks.Go(func() { errs[i] = do(i) })
	}
	tasks.Wait()
	return errors.Join(errs...)
}

// inTurns calls do with each number below n, one after the other, until it fails.
func inTurns(n int, do func(i int) error) error {
	for i := range n {
		if err := do(i); err != nil {
			return err
		}
	}
	return nil
}
