package supervisor

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// checkTable remembers the health checks that the app gets, so that they can be repeated before it sleeps.
type checkTable struct {
	idle       time.Duration // app.idle, within which a probe should come again
	known      map[checkKey]*check
	size       int  // of all known checks
	overflowed bool // the latest check has displaced another
}

// Limits of the table.
const (
	maxChecks     = 256
	maxCheckBytes = 256 << 10
	// checkLifetime is added to the idle time. Without it, the probes of hosts that are gone would fill the table.
	checkLifetime = time.Hour
)

// check is one health check of one kind of client.
type check struct {
	key     checkKey
	path    string            // for the log
	agent   string            // its User-Agent
	cluster *cluster.Cluster  // the one that it has reached the app through
	saved   *proxy.SavedCheck // its latest request
	size    int               // of that request, in bytes

	seen     time.Time
	recurs   bool // it was seen more than once
	passed   bool // it has got a status of 2xx at some time
	tooLarge bool // its last answer could not be kept for its size
}

// failsWith reports whether a status means that the app is unhealthy. A redirect does only if the check has
// passed without one before: many healthy apps redirect their probes to a login page.
func (c *check) failsWith(status int) bool {
	return status >= http.StatusBadRequest || c.passed && status >= http.StatusMultipleChoices
}

func newCheckTable(idle time.Duration) checkTable {
	return checkTable{idle: idle, known: make(map[checkKey]*check)}
}

// remember adds a check that has arrived, and returns it with what is known of it.
func (t *checkTable) remember(c check) check {
	if before := t.known[c.key]; before != nil {
		c.recurs, c.passed, c.tooLarge = true, before.passed, before.tooLarge
		t.forget(before)
	}
	c.seen = time.Now()
	t.known[c.key] = &c
	t.size += c.size
	if t.isOverfull() {
		t.forgetExpired()
	}
	t.overflowed = t.isOverfull()
	for t.isOverfull() {
		t.forget(slices.MaxFunc(slices.Collect(maps.Values(t.known)), byImportance))
	}
	return c
}

// differsEachTime reports whether several checks with the path and the User-Agent of c have not come again:
// neither within the idle time, nor before the table was full.
func (t *checkTable) differsEachTime(c check) bool {
	const several = 5
	n := 0
	for _, other := range t.known {
		if other.path == c.path && other.agent == c.agent && !other.recurs && (t.overflowed || c.seen.Sub(other.seen) > t.idle) {
			n++
		}
	}
	return n >= several
}

func (t *checkTable) isOverfull() bool { return len(t.known) > maxChecks || t.size > maxCheckBytes }

func (t *checkTable) forget(c *check) {
	delete(t.known, c.key)
	t.size -= c.size
}

func (t *checkTable) forgetExpired() {
	oldest := time.Now().Add(-t.idle - checkLifetime)
	for _, c := range t.known {
		if c.seen.Before(oldest) {
			t.forget(c)
		}
	}
}

// byImportance puts checks that recur before the others, and recent ones before older ones.
func byImportance(a, b *check) int {
	switch {
	case a.recurs == b.recurs:
		return b.seen.Compare(a.seen)
	case a.recurs:
		return -1
	}
	return 1
}

// current returns copies of the checks, the most important first.
func (t *checkTable) current() (all []check) {
	t.forgetExpired()
	for _, c := range slices.SortedFunc(maps.Values(t.known), byImportance) {
		all = append(all, *c)
	}
	return all
}

// noteStatus records the status with which the app has answered a check.
func (t *checkTable) noteStatus(key checkKey, status int) {
	if c := t.known[key]; c != nil && status >= http.StatusOK && status < http.StatusMultipleChoices {
		c.passed = true
	}
}

func (t *checkTable) setTooLarge(key checkKey, tooLarge bool) {
	if c := t.known[key]; c != nil {
		c.tooLarge = tooLarge
	}
}
