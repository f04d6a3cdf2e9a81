package rollout

import (
	"fmt"
	"time"

	"outrider/scripting"
	"outrider/scripting/record"
)

const (
	compareLimit = time.Second // for repeating recorded decisions
	minFailing   = 3           // failing requests that are necessary to refuse a version: fewer prove little
)

// A comparison is the result of repeating recorded decisions with a new version.
type comparison struct {
	record.Moves

	failing  int      // requests on which the new version fails, and the last good one does not
	example  string   // of such a failure
	failures Failures // all of the new version
}

// compare repeats recorded decisions, the latest first, as far as time permits.
func (v *Versions) compare(next *scripting.Script) comparison {
	var c comparison
	now, clusters := v.routing.Load(), v.options.Clusters
	entries := v.Decisions()
	began := time.Now()
	for i := len(entries) - 1; i >= 0 && time.Since(began) < compareLimit; i-- {
		e := &entries[i]
		if e.Version != now.active.hash {
			e.Decision = e.Replay(now.active.script, clusters).Decision
		}
		replayed := e.Replay(next, clusters)
		c.AddReplay(e, replayed)
		if len(replayed.Unknown) > 0 || !failsClient(replayed.Decision) {
			continue
		}
		c.failures.add(e, replayed.Decision)
		if failsClient(e.Replay(now.reference().script, clusters).Decision) {
			continue
		}
		c.failing++
		if c.example == "" {
			c.example = failureOf(replayed.Decision)
		}
	}
	return c
}

// fault returns why a version with this result is refused, or nil.
func (c *comparison) fault(name string, s Settings) error {
	switch {
	case c.failing >= minFailing && 2*c.failing > c.Compared:
		return fmt.Errorf("%s: %d of the last %d requests would fail, for example: %s", name, c.failing, c.Compared, c.example)
	case c.Share() > s.MaxMoved:
		return fmt.Errorf("%s: %s; script.max_moved is %g%%", name, c.String(), 100*s.MaxMoved)
	}
	return nil
}

// failsClient reports whether a request with this decision fails for a reason that lies in
// the script. Without a route the client gets 404.
func failsClient(d record.Decision) bool {
	for o := scripting.OK; o <= scripting.Busy; o++ {
		if o.String() == d.Outcome {
			return isVersionsFault(o) || o == scripting.NoRoute
		}
	}
	return false
}

func failureOf(d record.Decision) string {
	if d.Error != "" {
		return d.Error
	}
	return d.Outcome + ": route returns no cluster, and default_cluster is not set"
}
