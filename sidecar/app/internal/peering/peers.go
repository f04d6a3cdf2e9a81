// Package peering owns a sidecar's part in the gossip mesh: the claims that it sends and receives,
// what it announces about itself, and drains.
package peering

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/gossip"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/health"
)

// Options are the dependencies of Peers.
type Options struct {
	Log          logrus.FieldLogger
	Go           func(task func()) // starts a task that the sidecar waits for
	Transport    gossip.Transport  // nil: UDP and TCP
	Rand         *rand.Rand
	Versions     func() gossip.Info       // returns Version, Config and Script of this sidecar
	AppAddresses func() []string          // returns the local addresses that lead to the app
	Service      func() gossip.Service    // returns the present state of this sidecar's service
	OnReplicas   func([]upstream.Replica) // receives the changes of all replicas, including this one
}

// Peers connects gossip and health: claims of other sidecars go to the health monitor, and its
// own results to them.
type Peers struct {
	options Options
	monitor *health.Monitor // nil before Open
	mesh    *gossip.Mesh
	config  *config.Gossip // at the start
	name    string         // of this sidecar
	service string         // its name; empty if there is none
	release string         // of Helm; empty if there is none

	ownService, inServices atomic.Int64 // see countFleet

	announcing sync.Mutex // serialises Announce; guards announced and self
	announced  gossip.Info
	self       gossip.Peer // as last reported among the replicas

	mu            sync.Mutex // guards the fields below
	peak          peakPeers
	drained       []health.Subject // the addresses announced as draining; nil if none
	drainedSince  time.Time
	lastingDrains map[health.Subject]lastingDrain // of peers that have left
}

// New returns nil for a configuration without gossip.
func New(c *config.Config, o Options) (*Peers, error) {
	if c.Gossip == nil {
		return nil, nil
	}
	p := &Peers{options: o, config: c.Gossip, name: c.Name, lastingDrains: make(map[health.Subject]lastingDrain)}
	if c.Service != nil {
		p.service, p.release = c.Service.Name, c.Service.Release.Name
	}
	mesh, err := gossip.New(gossip.Options{
		Name:      c.Name,
		Bind:      c.Gossip.Listen,
		Advertise: c.Gossip.Advertise,
		Join:      c.Gossip.Join,
		Label:     c.Gossip.Label,
		Keys:      c.Gossip.Keys,
		Insecure:  c.Gossip.Insecure,
		Receiver:  p,
		OnService: p.servicesChanged,
		Transport: o.Transport,
		Log:       o.Log,
		Rand:      o.Rand,
	})
	if err != nil {
		return nil, err
	}
	p.mesh = mesh
	return p, nil
}

// Open opens the gossip sockets and passes claims to monitor. Its task ends after Close.
func (p *Peers) Open(monitor *health.Monitor) error {
	if p == nil {
		return nil
	}
	p.monitor = monitor
	if err := p.mesh.Announce(p.info()); err != nil { // or the first peers would report that its versions differ
		return err
	}
	failed := make(chan error, 1)
	p.options.Go(func() { failed <- p.mesh.Run(context.Background()) })
	select {
	case <-p.mesh.Started():
		p.Announce()
		return nil
	case err := <-failed:
		if errors.Is(err, gossip.ErrAdvertise) {
			return fmt.Errorf("%w; set gossip.advertise to the address of this host that peers can reach", err)
		}
		return fmt.Errorf("gossip.listen cannot use %s: %w; choose another address, stop the process that uses it, or remove the gossip section", p.config.Listen, err)
	}
}

// Close announces that this sidecar leaves.
func (p *Peers) Close() {
	if p == nil {
		return
	}
	select {
	case <-p.mesh.Started():
	default:
		return // not open
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveWait)
	defer cancel()
	if err := p.mesh.Leave(ctx); err != nil {
		p.options.Log.WithError(err).Warn("peers may take a few seconds to notice that this sidecar has left")
	}
}

const leaveWait = 5 * time.Second

// Reconfigure applies the settings that can change without a restart.
func (p *Peers) Reconfigure(c *config.Gossip) error {
	if p == nil {
		return nil
	}
	if err := p.mesh.SetJoin(c.Join); err != nil {
		return err
	}
	if len(c.Keys) == 0 {
		return nil
	}
	return p.mesh.SetKeys(c.Keys)
}

// SameNetwork reports whether a change from a to b needs no restart.
func SameNetwork(a, b *config.Gossip) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Listen == b.Listen && a.Advertise == b.Advertise && a.Label == b.Label && a.Scope == b.Scope &&
		a.ShareLoopback == b.ShareLoopback && (len(a.Keys) > 0) == (len(b.Keys) > 0)
}

// Trust returns a function that reports whether a peer has this address; nil if peers are
// not trusted proxies.
func (p *Peers) Trust(c *config.Config) func(netip.Addr) bool {
	if !c.TrustPeers || p == nil {
		return nil
	}
	return p.mesh.Knows
}

// Publish sends a claim to the peers. The health monitor calls it.
func (p *Peers) Publish(s health.Subject, state cluster.State) {
	if err := p.mesh.Publish(s.Key(), claimOf(state)); err != nil {
		p.options.Log.WithFields(logrus.Fields{"backend": s.Addr.String(), logrus.ErrorKey: err}).Error("a claim could not be published")
	}
}

// claimOf returns the claim about a backend in this state. Peers hear of three states.
func claimOf(s cluster.State) gossip.State {
	switch s {
	case cluster.Down:
		return gossip.Down
	case cluster.Draining:
		return gossip.Draining
	}
	return gossip.Up
}

// claimed returns the state that a claim reports.
func claimed(s gossip.State) cluster.State {
	switch s {
	case gossip.Down:
		return cluster.Down
	case gossip.Draining:
		return cluster.Draining
	}
	return cluster.Up
}

// Membership describes how well this sidecar is connected to its peers.
func (p *Peers) Membership() health.Membership {
	n := p.mesh.Size()
	p.mu.Lock()
	defer p.mu.Unlock()
	return health.Membership{Peers: n, Peak: p.peak.update(n, time.Now()), Score: p.mesh.HealthScore()}
}

// Receive implements gossip.Receiver.
func (p *Peers) Receive(from gossip.Peer, c gossip.Claim) {
	s, err := health.ParseSubject(c.Key)
	if err != nil || s.Scope != p.config.Scope || !health.Shareable(s.Addr.Addr(), p.config.ShareLoopback) {
		return // a newer format, another network, or an address that is only valid on the peer's host
	}
	p.monitor.Receive(health.Claim{
		Subject: s, State: claimed(c.State), Observer: uint64(c.Observer), Peer: p.mesh.Called(from), From: from.Address.Addr(), Made: time.Now().Add(-c.Age),
	})
}

// Withdraw implements gossip.Receiver.
func (p *Peers) Withdraw(o gossip.Observer, key string) {
	s, err := health.ParseSubject(key)
	if err != nil || p.keepDrain(uint64(o), s) {
		return
	}
	p.monitor.Forget(uint64(o), s)
}

// Endpoint returns the identity of a backend in claims; zero if other sidecars could not use
// it.
func (p *Peers) Endpoint(c config.Cluster, addr netip.AddrPort) health.Endpoint {
	if p == nil || !health.Shareable(addr.Addr(), p.config.ShareLoopback) {
		return health.Endpoint{}
	}
	s := health.Endpoint{Addr: addr, Scope: p.config.Scope}
	if c.TLS != nil {
		s.ServerName = c.TLS.ServerName
	}
	if c.Discovered {
		s.ServerName = c.Name
	}
	if len(s.ServerName)+len(s.Scope) > health.MaxSubjectName {
		return health.Endpoint{}
	}
	return s
}

// peakPeers tracks the highest number of peers during peakWindow.
type peakPeers struct {
	highest int
	at      time.Time
}

const peakWindow = time.Minute

func (c *peakPeers) update(now int, at time.Time) int {
	if now >= c.highest || at.Sub(c.at) > peakWindow {
		c.highest, c.at = now, at
	}
	return c.highest
}

// portOn combines ip with the port of address. It reports false if address has no port.
func portOn(ip netip.Addr, address string) (netip.AddrPort, bool) {
	_, text, err := net.SplitHostPort(address)
	if err != nil {
		return netip.AddrPort{}, false
	}
	port, err := strconv.ParseUint(text, 10, 16)
	return netip.AddrPortFrom(ip, uint16(port)), err == nil && port > 0
}

// Announce sends this sidecar's versions, service and drain state to the peers if they have changed.
func (p *Peers) Announce() {
	if p == nil {
		return
	}
	p.announcing.Lock()
	defer p.announcing.Unlock()
	info, before := p.info(), p.announced
	p.reportSelf(info)
	if p.announced = info; info == before {
		return
	}
	if err := p.mesh.Announce(info); err != nil {
		p.options.Log.WithError(err).Error("this sidecar's versions cannot be announced to its peers")
	}
}

func (p *Peers) info() gossip.Info {
	i := p.options.Versions()
	i.Version, i.Script, i.Draining = cut(i.Version), cut(i.Script), p.Draining()
	i.Service, i.Release, i.Clusters = p.options.Service(), p.release, p.fingerprints()
	if fronts := p.appAddresses(); len(fronts) > 0 && fronts[0].IsValid() { // the mesh has an address once it runs
		i.Fronts = fronts[0].String()
	}
	return i
}

// cut limits s to the maximum length of announced values.
func cut(s string) string { return s[:min(len(s), gossip.MaxInfo)] }
