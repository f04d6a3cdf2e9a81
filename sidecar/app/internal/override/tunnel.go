package override

import (
	"fmt"
	"slices"
	"time"

	"outrider/sidecar/proxy"
)

// Inject sets the injection of an open tunnel, see proxy.Options. That of the newest override that
// matches applies. A tunnel counts once for each, and keeps one that it has used up.
func (s *Set) Inject(tunnel *proxy.Request, d *proxy.Decision) {
	if d.Inject == nil && s.active.Load() == nil {
		return
	}
	now := time.Now()
	if !s.lasts(d.OverrideID, now) {
		d.Inject, d.OverrideID = nil, 0
	}
	for _, o := range s.all() {
		if o.id <= d.OverrideID {
			return
		}
		s.warnIfBlind(o, tunnel, d)
		switch {
		case !o.selectsTunnel(s, tunnel, d, now):
		case o.injection != nil && s.claimForTunnel(o):
			d.Inject, d.Override, d.OverrideID = o.injection, s.use(o), o.id
			return
		case tunnel.IsTCP() && o.times == 0: // it cannot move an open connection, but it ends earlier faults
			d.Inject, d.OverrideID = nil, o.id
			return
		}
	}
}

// warnIfBlind logs once that an override names the destination of a CONNECT tunnel, but needs the
// requests inside it.
func (s *Set) warnIfBlind(o *override, tunnel *proxy.Request, d *proxy.Decision) {
	m := &o.match
	if tunnel.Destination().Form != proxy.CallTunnel || m.Cluster == "" && m.Host == "" || o.injection != nil && o.needsHTTP() == "" {
		return
	}
	if (m.Host == "" || calls(tunnel, m.Host)) && (m.Cluster == "" || m.Cluster == d.Cluster.Name()) && !o.warned.Swap(true) {
		s.options.Log.WithFields(o.fields()).WithField("host", tunnel.Destination().String()).
			Warn("an override was not applied to a tunnel, whose requests the sidecar cannot see; make the host a cluster with `intercept: true`, or use only delay, jitter, rate, cut, reset or hang")
	}
}

// lasts reports whether the override with an id still applies to the tunnels that have used it.
func (s *Set) lasts(id int, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	is := func(o *override) bool { return o.id == id && now.Before(o.until) }
	return slices.ContainsFunc(s.all(), is) || slices.ContainsFunc(s.counted, is)
}

// overrideTCP returns the decision on a new connection of a TCP listener, changed by the newest
// override that matches.
func (s *Set) overrideTCP(connection *proxy.Request, d proxy.Decision) proxy.Decision {
	now := time.Now()
	for _, o := range s.all() {
		if o.selectsTunnel(s, connection, &d, now) && s.claimForTunnel(o) {
			return s.apply(subject{Request: connection}, o, d)
		}
	}
	return d
}

// selectsTunnel reports whether an override applies to a tunnel.
func (o *override) selectsTunnel(s *Set, tunnel *proxy.Request, d *proxy.Decision, now time.Time) bool {
	return now.Before(o.until) && o.suitsTunnels() && o.matchesHead(tunnel) && o.appliesTo(s, d)
}

// suitsTunnels reports whether an override can apply to tunnels. It has to name the destination:
// one for every request must not also delay each query of that request.
func (o *override) suitsTunnels() bool {
	return (o.match.Cluster != "" || o.match.Host != "") && o.needsHTTP() == ""
}

// needsHTTP returns the part of an override that means nothing for a tunnel; "" if there is none.
func (o *override) needsHTTP() string {
	m, d := &o.match, &o.decision
	switch {
	case m.Method != "" || m.Path != "" || o.inHead != nil || o.inBody != nil:
		return "a condition on requests"
	case d.Respond != nil:
		return "a response"
	case d.Limit != nil:
		return "a limit"
	case o.injection == nil && d.Cluster == "" && !o.redirects:
		return o.effect
	}
	return ""
}

// checkForTCP refuses an override that could never apply, because its cluster gets no requests.
func (s *Set) checkForTCP(o *override) error {
	u := s.options.Clusters.Current().Find(o.match.Cluster)
	if part := o.needsHTTP(); u != nil && u.Config.OnlyTCP && part != "" {
		return fmt.Errorf("cluster %s gets only the connections of TCP listeners, to which %s cannot apply; use delay, jitter, rate, cut, reset, hang or to",
			o.match.Cluster, part)
	}
	return nil
}

// claimForTunnel is claim for a tunnel, whose fault lasts beyond the last use of the override.
func (s *Set) claimForTunnel(o *override) bool {
	if !o.claim() {
		return false
	}
	if o.times == 0 {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.counted = slices.DeleteFunc(s.counted, func(one *override) bool { return one == o || !now.Before(one.until) })
	if slices.Contains(s.all(), o) { // it may have been removed meanwhile
		s.counted = append(s.counted, o)
	}
	return true
}

// revoke is end, and also ends the faults of these overrides on open tunnels.
func (s *Set) revoke(reason string, ends func(*override) bool) []*override {
	ended := s.end(reason, ends)
	s.mu.Lock()
	before := len(s.counted)
	s.counted = slices.DeleteFunc(s.counted, ends)
	changed := ended != nil || len(s.counted) < before
	s.mu.Unlock()
	if changed {
		s.options.OnChange()
	}
	return ended
}
