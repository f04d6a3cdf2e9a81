package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// roundTime is the shortest time for one round, which makes each kind of change once.
	roundTime = time.Second

	// The first rounds fill what a sidecar keeps on purpose, such as the versions for a rollback.
	// A run needs at least minRounds more for a leak to show.
	warmUpRounds = 15
	minRounds    = 20
)

// aging is a run without faults, in which the sidecars stay up while everything around them changes.
type aging struct {
	*stage

	round int

	// The visitor is a peer that gets no requests. It joins and leaves, with a new name each time.
	visitor *sidecar

	// retired is the backend that the previous round has replaced, or nil.
	retired *backend

	// streams holds the functions that close the open streams, the oldest first.
	streams []func()
}

// age runs the sidecars for a time, or until minRounds are over, with rate requests a second.
func age(ctx context.Context, s *stage, long time.Duration, rate int) error {
	a := &aging{stage: s}
	defer a.close()
	if err := a.open(); err != nil {
		return err
	}
	err := a.underLoad(ctx, rate, func() error { return a.runRounds(ctx, time.Now().Add(long)) })
	a.closeStreams(len(a.streams))
	for _, one := range a.sidecars {
		one.stop()
		a.read(one)
	}
	a.read(a.visitor)
	return err
}

func (a *aging) open() (err error) {
	if a.visitor, err = a.newSidecar(2); err != nil {
		return err
	}
	for i := range 2 {
		one, err := a.newSidecar(i)
		if err = errors.Join(err, a.addBackend()); err != nil {
			return err
		}
		a.sidecars = append(a.sidecars, one)
	}
	if err := errors.Join(a.save("token", adminToken), a.certify(), a.saveScript(), a.saveData()); err != nil {
		return err
	}
	for _, one := range a.sidecars {
		if err := a.start(one, one.name); err != nil {
			return err
		}
	}
	for i := range streamsPerSidecar {
		if err := a.openStreams(i); err != nil {
			return err
		}
	}
	return nil
}

func (a *aging) start(one *sidecar, name string) error {
	if err := errors.Join(a.configure(one, name), one.start()); err != nil {
		return err
	}
	return one.awaitReady()
}

func (a *aging) close() {
	a.closeStreams(len(a.streams))
	if a.visitor != nil {
		a.visitor.kill()
	}
	a.kill()
}

// underLoad calls f while a client of each protocol sends requests.
func (a *aging) underLoad(ctx context.Context, rate int, f func() error) error {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	pause := time.Duration(len(protocols())) * time.Second / time.Duration(rate)
	for _, by := range protocols() {
		clients.Go(func() { a.newClient(by).expectSuccess(ctx, pause) })
	}
	return f()
}

// runRounds makes changes until the end, and then compares what the sidecars use with what they
// used after the warm-up.
func (a *aging) runRounds(ctx context.Context, end time.Time) error {
	samples := make(map[*sidecar][]usage)
	next := time.Tick(roundTime)
	for a.round = 1; a.round <= warmUpRounds+minRounds || time.Now().Before(end); a.round++ {
		select {
		case <-next:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := a.changeEverything(); err != nil {
			return fmt.Errorf("round %d: %w", a.round, err)
		}
		for _, one := range a.sidecars {
			now, err := one.usage()
			if err != nil {
				return err
			}
			samples[one] = append(samples[one], now)
		}
	}
	for _, one := range a.sidecars {
		a.tally.judgeGrowth(one.name, samples[one][:warmUpRounds], samples[one])
	}
	return nil
}
