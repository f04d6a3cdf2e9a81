// Package mirror keeps the results of mirrored requests: their counts, their differences in groups, and the
// verdict of `outrider verify --mirror`.
package mirror

import (
	"sync"
	"time"

	"outrider/sidecar/admin"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/telemetry"
	"outrider/sidecar/proxy"
)

// A Mirror counts how the responses of one cluster differ from those that clients got.
type Mirror struct {
	Target proxy.MirrorTarget

	log *Log

	mu     sync.Mutex // guards the fields below, and those of each period
	total  statuses   // since the start
	byRule bodyCounts // since the start
	period *period
}

// A period has the results of the requests that began after the start, or after the last Reset.
type period struct {
	since    time.Time
	statuses statuses
	bodies   bodies
	checks   uint64                     // checks counts the health checks with the same status.
	pending  map[chan struct{}]struct{} // Each channel is closed when its copy has a result.
}

func newPeriod() *period { return &period{since: time.Now(), pending: map[chan struct{}]struct{}{}} }

// New returns the mirror for a cluster. Its results also go to the log.
func New(to *cluster.Cluster, log *Log) *Mirror {
	m := &Mirror{log: log, period: newPeriod()}
	m.Target.Cluster, m.Target.Begin = to, m.begin
	return m
}

func (m *Mirror) name() string { return m.Target.Cluster.Name() }

func (m *Mirror) begin() func(*proxy.Copied) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, done := m.period, make(chan struct{})
	p.pending[done] = struct{}{}
	return func(c *proxy.Copied) {
		m.log.add(c.UID, m.name()+": "+describe(c, m.name()))
		m.mu.Lock()
		defer m.mu.Unlock()
		m.count(p, c)
		delete(p.pending, done)
		close(done)
	}
}

func (m *Mirror) count(p *period, c *proxy.Copied) {
	m.total.add(c)
	p.statuses.add(c)
	if c.Result != proxy.SameStatus {
		return
	}
	m.byRule.add(c)
	p.bodies.add(c, m.name(), m.log)
	if c.HealthCheck {
		p.checks++
	}
}

// Reset begins a new period. Copies that are under way do not count in it.
func (m *Mirror) Reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.period = newPeriod()
}

// Counts returns the results since the start.
func (m *Mirror) Counts() telemetry.Mirrored {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := &m.total
	counts := telemetry.Mirrored{
		Cluster: m.name(), Same: t.Same, Different: t.Different, Failed: t.Failed, Dropped: t.Dropped, Skipped: t.Skipped, Unanswered: t.Unanswered,
	}
	for rule, n := range m.byRule {
		counts.Bodies = append(counts.Bodies, telemetry.MirroredBodies{
			Rule: rule, Same: n.Same, Different: n.Different, NotCompared: n.NotCompared, StatusOnly: n.StatusOnly,
		})
	}
	return counts
}

// Status returns the statuses since the start, and the bodies of this period. It returns false if no request was mirrored.
func (m *Mirror) Status(reader admin.Reader) (admin.MirrorStatus, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status(&m.total, reader)
}

func (m *Mirror) status(of *statuses, reader admin.Reader) (admin.MirrorStatus, bool) {
	s := of.status(m.log)
	s.Cluster, s.Bodies = m.name(), m.period.bodies.status(reader, m.log)
	s.Bodies.Since = m.period.since
	return s, s.Same+s.Different+s.Failed+s.Dropped+s.Skipped+s.Unanswered > 0
}
