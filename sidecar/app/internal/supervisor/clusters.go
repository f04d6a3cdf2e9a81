package supervisor

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/host/process"
)

// cluster returns the cluster `app`, whose health check says whether the app is ready.
func (s *Supervisor) cluster() *upstream.Cluster {
	return s.options.Clusters().ByName[upstream.AppCluster]
}

// backends returns the app as a backend of each cluster that has it.
func (s *Supervisor) backends() iter.Seq2[*upstream.Cluster, *cluster.Backend] {
	return func(yield func(*upstream.Cluster, *cluster.Backend) bool) {
		for _, u := range s.options.Clusters().InUse() {
			for _, b := range u.Backends() {
				if u.IsApp(b) && !yield(u, b) {
					return
				}
			}
		}
	}
}

// Hold holds the app's requests back unless it is ready, or their cluster has another usable backend. It has to be
// called again when the clusters or their health have changed.
func (s *Supervisor) Hold() {
	if s == nil || s.isWorker() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last.State != process.Running {
		s.yieldToOtherBackends()
	}
	isUsable := func(b *cluster.Backend) bool { return b.State() != cluster.Down }
	for _, u := range s.options.Clusters().InUse() {
		var p *cluster.Pause
		if u.HasApp() && !slices.ContainsFunc(u.BesideApp(), isUsable) {
			p = s.pause(u.Policy())
		}
		if p != nil || u.Pause() != nil {
			u.SetPause(p)
		}
	}
}

// yieldToOtherBackends marks the app as down in each cluster that has further backends, so that those get its share.
func (s *Supervisor) yieldToOtherBackends() {
	for u, b := range s.backends() {
		if len(u.BesideApp()) > 0 {
			u.SetState(b.Addr(), cluster.Down)
		}
	}
}

// shortPause is the longest pause between two starts for which requests wait.
const shortPause = 2 * time.Second

// pause returns nil if the app is ready. The caller holds mu.
func (s *Supervisor) pause(policy *cluster.Policy) *cluster.Pause {
	c := s.last
	p := &cluster.Pause{Hold: s.config.Start, Wake: s.wake}
	if s.restarting && !policy.TryWhenAllDown {
		p.Hold = policy.Hold // as before the restart
	}
	switch c.State {
	case process.Running:
		return nil
	case process.Asleep:
		p.Reason = "the app is asleep"
	case process.Starting:
		p.Reason = "the app is starting"
		if s.other.confirmed != "" {
			p.Reason += "; " + s.misplaced()
		}
		if c.Err != nil {
			p.Hold, p.Reason = 0, fmt.Sprintf("the app is %v", c.Err)
		}
	case process.Stopping:
		p.Reason = "the app is stopping"
	case process.Failed:
		p.Reason = failureOf(c)
		if c.Pause > shortPause {
			p.Hold = 0
		}
	case process.Ended:
		p.Hold, p.Reason = 0, failureOf(c)
	}
	if s.closed {
		p.Hold = 0
	}
	return p
}
