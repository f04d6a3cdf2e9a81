package rollout

import (
	"sync/atomic"
	"time"
)

// Activity counts the calls of a version since it last became active in this process, or since
// [Versions.ResetActivity].
type Activity struct {
	Calls uint64
	// Failed counts those without a decision, even if a fallback or on_error has served the client.
	Failed uint64
	// Error is that of the last failed call, with its position.
	Error string
	// Since is the time at which the counts began.
	Since time.Time
}

// ResetActivity begins Status.Requests and Status.HealthChecks again. Probation has its own counts.
func (v *Versions) ResetActivity() {
	v.routing.Load().active.activation.Store(&activation{since: time.Now()})
}

// An activation keeps health checks apart, since they arrive without any client.
type activation struct {
	since                  time.Time
	requests, healthChecks activityCounter
}

func (a *activation) counter(healthCheck bool) *activityCounter {
	if healthCheck {
		return &a.healthChecks
	}
	return &a.requests
}

type activityCounter struct {
	decided, failed atomic.Uint64
	lastError       atomic.Pointer[string]
}

func (c *activityCounter) count(failed bool, err error) {
	if !failed {
		c.decided.Add(1)
		return
	}
	if err != nil {
		c.lastError.Store(new(err.Error()))
	}
	c.failed.Add(1)
}

func (c *activityCounter) activity(since time.Time) Activity {
	failed := c.failed.Load()
	a := Activity{Calls: c.decided.Load() + failed, Failed: failed, Since: since}
	if text := c.lastError.Load(); text != nil {
		a.Error = *text
	}
	return a
}
