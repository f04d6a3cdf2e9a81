//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

// callInterval is the pause between the calls of each sidecar. They alternate between the old replica and
// the new one, so the measured times are up to twice this too long.
const callInterval = 50 * time.Millisecond

// An adoption has, for each caller, the time from the start of a replica's process to its first response.
type adoption []time.Duration

// adopt starts a replica of target that stays, and then in each round a second one.
func (m *mesh) adopt(ctx context.Context, rounds int) (all []adoption, err error) {
	if _, _, err := m.addReplica(ctx, "old"); err != nil {
		return nil, err
	}
	for round := range rounds {
		if err := pause(ctx, time.Second+rand.N(time.Second)); err != nil { // out of step with checks and gossip
			return nil, err
		}
		replica, times, err := m.addReplica(ctx, fmt.Sprint("new", round))
		if err != nil {
			return nil, fmt.Errorf("round %d: %w", round+1, err)
		}
		_ = replica.Stop() // only its start is measured
		all = append(all, times)
	}
	return all, nil
}

// addReplica starts a sidecar for an app that is ready, and lets each sidecar of the ring call target
// until that app responds.
func (m *mesh) addReplica(ctx context.Context, name string) (*sidecar, adoption, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("a caller does not use the replica after %v", patience))
	defer cancel()
	app, began := m.app(name), time.Now()
	replica, err := m.add("target", app, "")
	if err != nil {
		return nil, nil, err
	}
	m.others = append(m.others, replica)
	times, errs := make(adoption, len(m.sidecars)), make([]error, len(m.sidecars))
	var callers sync.WaitGroup
	for i, s := range m.sidecars {
		callers.Go(func() {
			errs[i] = s.callUntil(ctx, name)
			times[i] = time.Since(began)
		})
	}
	callers.Wait()
	return replica, times, errors.Join(errs...)
}

// callUntil calls target until the named app responds. No call may fail.
func (s *sidecar) callUntil(ctx context.Context, name string) error {
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.target+"/", nil)
	if err != nil {
		return err
	}
	for wait := rand.N(callInterval); pause(ctx, wait) == nil; wait = callInterval {
		response, err := transport.RoundTrip(request)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		switch {
		case err != nil || string(body) == name:
			return err
		case response.StatusCode != http.StatusOK:
			return fmt.Errorf("a call got %s: %s", response.Status, body)
		}
	}
	return context.Cause(ctx)
}
