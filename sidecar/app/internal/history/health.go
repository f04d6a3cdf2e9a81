package history

import (
	"fmt"
	"sync"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/health"
)

// maxHealthChanges is the number of health changes kept, for all backends together.
const maxHealthChanges = 1024

// Health keeps the last health changes, to explain past requests.
type Health struct {
	mu   sync.Mutex    // guards the fields below
	all  []datedChange // a ring; next is its oldest element once it is full
	next int
}

type datedChange struct {
	health.Change

	at time.Time
}

// Add records a change that has happened now.
func (c *Health) Add(change health.Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	one := datedChange{change, time.Now()}
	if len(c.all) < maxHealthChanges {
		c.all = append(c.all, one)
		return
	}
	c.all[c.next] = one
	c.next = (c.next + 1) % maxHealthChanges
}

// At returns the state of a backend at a time in the past, and the changes before and after
// it. The argument now is its current state.
func (c *Health) At(key health.Key, now string, when time.Time) (state, why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var before, after *datedChange
	for i := range c.all {
		one := &c.all[(c.next+i)%len(c.all)]
		switch {
		case one.Key != key:
		case one.at.After(when):
			if after == nil {
				after = one
			}
		default:
			before = one
		}
	}
	later := ""
	if after != nil {
		later = fmt.Sprintf("; %s later: %s", span(after.at.Sub(when)), after)
	}
	switch {
	case before != nil:
		return before.To.String(), fmt.Sprintf("%s earlier: %s%s", span(when.Sub(before.at)), before, later)
	case after != nil:
		return after.From.String(), "no earlier state change" + later
	}
	return now, "no state change is recorded"
}

// span rounds a duration for display.
func span(d time.Duration) string {
	switch {
	case d < time.Second:
		return d.Round(100 * time.Microsecond).String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// last returns the latest changes, without the first checks that succeeded.
func (c *Health) last(most int) (all []datedChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := len(c.all) - 1; i >= 0 && len(all) < most; i-- {
		one := c.all[(c.next+i)%len(c.all)]
		if one.From != cluster.Pending || one.To != cluster.Up {
			all = append(all, one)
		}
	}
	return all
}
