package cluster

import "time"

// Pause keeps requests away from a cluster whose backends are not running on purpose, without a
// judgement about their health.
type Pause struct {
	Reason string        // for the response to requests that do not wait: "the app is starting"
	Hold   time.Duration // how long a request waits for the end of the pause; 0 means not at all
	Wake   func()        // called again and again while a request waits; must not block; nil means nobody
}

// SetPause begins or replaces a pause; nil ends it.
func (c *Cluster) SetPause(p *Pause) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pause.Store(p)
	c.rotate(time.Now())
}

// Pause returns the present pause, or nil. It takes the lock, so that a later Pick agrees with it.
func (c *Cluster) Pause() *Pause {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pause.Load()
}

// paused returns a rotation that chooses no backend. The backends count as usable if requests wait
// for them.
func (r *rotation) paused(p *Pause) *rotation {
	next := &rotation{members: r.members}
	if p.Hold > 0 {
		next.usable = r.usable
	}
	return next
}
