package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/gossip"
	"outrider/sidecar/app"
	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/health"
)

// fleet is a number of whole sidecars in this process that check the same two backends.
type fleet struct {
	sidecars       []*sidecar
	victim, steady *backend
	network        *network      // nil: UDP and TCP on loopback
	meter          *meter        // of what they send each other
	joined         time.Duration // from the start of the last few until all know all
	stop           func()
}

// sidecar is a member of a fleet, with the time at which it stopped using the victim.
type sidecar struct {
	*app.App
	host  *host // nil: real sockets
	ended chan error

	mu     sync.Mutex // guards turned
	turned time.Time  // zero: it uses the victim
}

// plan describes a fleet.
type plan struct {
	size    int
	network *network // nil: loopback
	gossip  bool
}

// newFleet starts the sidecars, and returns when each knows all others and has checked
// its backends.
func newFleet(ctx context.Context, p plan) (*fleet, error) {
	f := &fleet{network: p.network, meter: &meter{}}
	if p.network != nil {
		f.meter = p.network.meter
	}
	var err error
	if f.victim, err = newBackend(); err != nil {
		return nil, err
	}
	if f.steady, err = newBackend(); err != nil {
		f.victim.die()
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	f.stop = func() {
		cancel()
		for _, s := range f.sidecars {
			<-s.ended //nolint:errcheck // what there was to measure has been measured
		}
		f.victim.die()
		f.steady.die()
	}
	if err := f.start(ctx, p); err != nil {
		f.stop()
		return nil, err
	}
	return f, nil
}

// With hundreds of sidecars in one heap, frequent garbage collections would delay the
// messages between them. So the collector runs rarely while failures are measured.
const (
	gcAtRest  = 400 // percent, see runtime/debug
	gcInHaste = -1
	lotOfHeap = 3 << 30
)

// startAtOnce is the number of sidecars that start together. Hundreds would keep a few
// cores so busy that they declare each other dead.
const startAtOnce = 10

func (f *fleet) start(ctx context.Context, p plan) error {
	first, err := f.add(ctx, p, 0, "")
	if err != nil {
		return err
	}
	join := ""
	if p.gossip {
		join = first.Peers().Self.Address
	}
	for len(f.sidecars) < p.size {
		began := time.Now()
		for range min(startAtOnce, p.size-len(f.sidecars)) {
			if _, err := f.add(ctx, p, len(f.sidecars), join); err != nil {
				return err
			}
		}
		ready := func(s *sidecar) bool {
			return s.Ready() == nil && (!p.gossip || len(s.Peers().Peers) == len(f.sidecars)-1)
		}
		if err := until(ctx, 2*time.Minute, fmt.Sprintf("all %d know each other", len(f.sidecars)), each(f.sidecars, ready)); err != nil {
			return err
		}
		f.joined = time.Since(began)
	}
	return nil
}

func (f *fleet) add(ctx context.Context, p plan, i int, join string) (*sidecar, error) {
	s := &sidecar{ended: make(chan error, 1)}
	silent := logrus.New()
	silent.SetOutput(io.Discard)
	opened := make(chan struct{})
	o := app.Options{Log: silent, OnChange: s.change(f.victim), OnOpen: func() error { close(opened); return nil }}
	switch {
	case p.network != nil:
		s.host = p.network.join(i)
		o.Transport = s.host
	case p.gossip:
		w, err := newWire(f.meter)
		if err != nil {
			return nil, err
		}
		o.Transport = w
	}
	c, err := config.Load(config.Source{Hostname: "spread", Env: []string{"OUTRIDER_CONFIG=" + f.configuration(i, join, p.gossip)}})
	if err != nil {
		return nil, err
	}
	if s.App, err = app.New(c, o); err != nil {
		return nil, err
	}
	go func() { s.ended <- s.Run(ctx) }()
	select {
	case <-opened:
		f.sidecars = append(f.sidecars, s)
		return s, nil
	case err := <-s.ended:
		return nil, err
	}
}

func (f *fleet) configuration(i int, join string, talks bool) string {
	talk := ""
	if talks {
		joins := ""
		if join != "" {
			joins = strconv.Quote(join)
		}
		talk = fmt.Sprintf("gossip: { listen: '127.0.0.1:0', share_loopback: true, join: [%s] }\n", joins)
	}
	return fmt.Sprintf(`name: s%d
listen: "127.0.0.1:0"
status: { listen: "" }
admin: { listen: "" }
log: { access: { mode: off } }
shutdown: { grace: 1s }
clusters: { one: { backends: [%q, %q], check: { timeout: 10s } } } # a dead one refuses at once; a busy machine is not dead
%s`, i, f.victim.address, f.steady.address, talk)
}

// change returns a function that records when the sidecar stops using the victim, and
// when it resumes.
func (s *sidecar) change(victim *backend) func(health.Change) {
	return func(c health.Change) {
		if c.Addr.String() != victim.address {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		switch c.To {
		case cluster.Suspect, cluster.Down:
			if s.turned.IsZero() {
				s.turned = time.Now()
			}
		default:
			s.turned = time.Time{}
		}
	}
}

func (s *sidecar) turnedAt() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.turned
}

var errLate = errors.New("not in time")

// each reports whether a condition has held once for every sidecar. Those that
// fulfilled it are not tested again, since testing hundreds costs time that is being
// measured.
func each(sidecars []*sidecar, holds func(*sidecar) bool) func() bool {
	waiting := slices.Clone(sidecars)
	return func() bool {
		waiting = slices.DeleteFunc(waiting, holds)
		return len(waiting) == 0
	}
}

// until polls a condition.
func until(ctx context.Context, patience time.Duration, what string, holds func() bool) error {
	late := time.NewTimer(patience)
	defer late.Stop()
	look := time.NewTicker(5 * time.Millisecond)
	defer look.Stop()
	for !holds() {
		select {
		case <-look.C:
		case <-late.C:
			return fmt.Errorf("%w: %s", errLate, what)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// pause waits for d plus a random part of a second, so that failures do not follow the
// schedule of the checks.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d + rand.N(time.Second)):
	case <-ctx.Done():
	}
}

// awaitCalm waits until there are no claims and all sidecars use the victim.
func (f *fleet) awaitCalm(ctx context.Context) error {
	calm := func(s *sidecar) bool { return s.turnedAt().IsZero() && !s.holds(f.victim) }
	err := until(ctx, time.Minute, "all are back", each(f.sidecars, calm))
	if away, hear := f.restless(); err != nil {
		return fmt.Errorf("%w: %d of %d turn away, and %d hear claims, such as %s", err, away, len(f.sidecars), hear, f.sidecars[0].why(f.victim))
	}
	return err
}

// restless counts the sidecars that do not use the victim, and those that have a claim
// about it.
func (f *fleet) restless() (away, hear int) {
	for _, s := range f.sidecars {
		if !s.turnedAt().IsZero() {
			away++
		}
		if s.holds(f.victim) {
			hear++
		}
	}
	return away, hear
}

// why returns the sidecar's explanation of the victim's state.
func (s *sidecar) why(victim *backend) string {
	for _, b := range s.Health().Backends {
		if b.Address == victim.address {
			return s.Peers().Self.Name + ": " + b.Why
		}
	}
	return ""
}

// holds reports whether the sidecar has a peer's claim that the victim is down.
func (s *sidecar) holds(victim *backend) bool {
	for _, b := range s.Health().Backends {
		for _, c := range b.Claims {
			if b.Address == victim.address && c.State == gossip.Down.String() && strings.HasPrefix(c.Peer, "s") {
				return true
			}
		}
	}
	return false
}
