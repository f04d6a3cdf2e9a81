// Package record keeps the last decisions of a script with all inputs, and repeats
// them: with another version, at another time, on another machine.
//
// It stores only the inputs that a script has read, and shows only a hash of values that look
// like credentials. The documentation of scripts explains the effect on replays.
package record

import (
	"errors"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"outrider/scripting"
	"outrider/scripting/internal/call/input"
)

// A Ring is a ring buffer of recent decisions. Its methods are safe for concurrent use.
type Ring struct {
	key     *hashKey
	next    atomic.Uint64
	bytes   atomic.Int64  // size of all records
	dropped atomic.Uint64 // number of the last decision that was dropped because of the budget
	slots   []slot
	checks  *Ring // decisions on health checks, which would displace all others; nil in that Ring itself

	plainHeaders, plainCookies plainNames
}

// maxChecks limits the decisions on health checks that a Ring keeps besides its size.
const maxChecks = 100

// The records of a Ring may take Budget bytes, plus BudgetPerDecision for each decision that it has
// room for. Beyond that, the oldest are dropped: a few large requests must not fill the memory.
const (
	Budget            = 8 << 20
	BudgetPerDecision = 1 << 10
)

func (r *Ring) budget() int64 { return Budget + BudgetPerDecision*int64(len(r.slots)) }

// A slot holds one decision. Its memory is reused by the next one.
type slot struct {
	mu     sync.Mutex
	serial uint64 // counts from 1; 0 for an empty slot
	bytes  int64  // part of Ring.bytes
	call
}

// A call holds what a script has read and returned. The credentials that the request names are
// hashed before it is stored. Others are hashed when it is read, which costs requests nothing.
type call struct {
	version  string
	secrets  Secrets
	reading  scripting.Inputs
	decision scripting.Decision
}

// NewRing creates a ring buffer for size decisions, at least one.
func NewRing(size int) *Ring {
	key, size := newHashKey(), max(size, 1)
	return &Ring{key: key, slots: make([]slot, size), checks: &Ring{key: key, slots: make([]slot, min(size, maxChecks))}}
}

// Add stores a decision of a script version that knows secrets. What d refers to must not
// change afterwards.
func (r *Ring) Add(version string, secrets Secrets, n *scripting.Inputs, d scripting.Decision) {
	if n.Origin.HealthCheck {
		r = r.checks
	}
	serial := r.next.Add(1)
	if r.store(serial, version, secrets, n, &d) > r.budget() {
		r.dropOldest(serial)
	}
}

// store fills the slot of a decision, and returns the size of all records.
func (r *Ring) store(serial uint64, version string, secrets Secrets, n *scripting.Inputs, d *scripting.Decision) int64 {
	s := r.slot(serial)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.serial > serial { // a later decision has already taken the slot
		return 0
	}
	s.serial, s.version, s.secrets, s.decision = serial, version, secrets, *d
	if d.Err != nil {
		s.decision.Err = errors.New(d.Err.Error()) // the original may keep a runtime alive
	}
	copyInputs(&s.reading, n)
	m := Masker{key: r.key, plainHeaders: &r.plainHeaders, plainCookies: &r.plainCookies}
	if m.inputs(&s.reading); len(m.secrets) > 0 {
		m.secrets = append(m.secrets, secrets...) // a secret with a hash inside would not be found later
		replaceTexts(&s.decision, m.repeated)
	}
	s.reading.Secrets = nil
	return r.bytes.Add(s.resize())
}

// copyInputs copies inputs, whose lists the next call will overwrite, to the memory of old ones.
func copyInputs(to, n *scripting.Inputs) {
	id, headers, cookies := append(to.ID[:0], n.ID...), refill(to.Headers, n.Headers), refill(to.Cookies, n.Cookies)
	clusters, tokens, asked := refill(to.Clusters, n.Clusters), refill(to.Tokens, n.Tokens), refill(to.Asked, n.Asked)
	*to = *n
	to.ID, to.Headers, to.Cookies, to.Clusters, to.Tokens, to.Asked = id, headers, cookies, clusters, tokens, asked
}

// refill copies values to the memory of old ones, and releases what those referred to.
func refill[T any](old, values []T) []T {
	filled := append(old[:0], values...)
	clear(filled[len(filled):cap(filled)])
	return filled
}

func (r *Ring) slot(serial uint64) *slot { return &r.slots[serial%uint64(len(r.slots))] }

// dropOldest drops decisions before last until the others are within the budget.
func (r *Ring) dropOldest(last uint64) {
	for r.bytes.Load() > r.budget() {
		serial := r.dropped.Add(1)
		if first := last - min(last, uint64(len(r.slots))) + 1; serial < first {
			r.dropped.CompareAndSwap(serial, first-1)
			continue
		}
		if serial >= last {
			r.dropped.CompareAndSwap(serial, last-1)
			return
		}
		s := r.slot(serial)
		s.mu.Lock()
		if s.serial == serial {
			s.clear()
			r.bytes.Add(s.resize())
		}
		s.mu.Unlock()
	}
}

// clear empties the slot, and keeps the memory that the next decision can use.
func (s *slot) clear() {
	s.serial, s.call = 0, call{reading: s.reading}
	copyInputs(&s.reading, new(scripting.Inputs))
}

// resize calculates the size of the record, and returns the difference to the previous one.
func (s *slot) resize() int64 {
	n, before := &s.reading, s.bytes
	size := len(n.ID)
	replaceTexts(&s.decision, func(name, text string) string {
		size += len(name) + len(text)
		return text
	})
	for i := range properties {
		if p := &properties[i]; n.Has&p.bit != 0 {
			size += len(*p.read(n))
		}
	}
	for _, fields := range [][]input.NamedValue{n.Headers, n.Cookies} {
		for i := range fields {
			size += len(fields[i].Name) + len(fields[i].Value)
		}
	}
	for i := range n.Tokens {
		size += len(n.Tokens[i].Name) + len(n.Tokens[i].Claims) + len(n.Tokens[i].Refusal)
	}
	for i := range n.Asked {
		size += len(n.Asked[i].Cluster) + len(n.Asked[i].Method) + len(n.Asked[i].Path) + len(n.Asked[i].Answer) + len(valueOf(n.Asked[i].Text))
	}
	lists := [][]string{n.HeaderNames, n.CookieNames, n.UUIDs, nil, nil, nil}
	if n.TLS != nil {
		size += len(n.TLS.Subject)
		lists[3], lists[4], lists[5] = n.TLS.Names, n.TLS.Emails, n.TLS.IPs
	}
	for _, names := range lists {
		for _, name := range names {
			size += len(name)
		}
	}
	s.bytes = int64(size)
	return s.bytes - before
}

// Size returns the capacity.
func (r *Ring) Size() int { return len(r.slots) }

// Resized returns a ring buffer of another size with the most recent decisions. They
// are moved: decisions added to the old one afterwards are lost.
func (r *Ring) Resized(size int) *Ring {
	next := r.resized(size)
	next.checks = r.checks.resized(min(size, maxChecks))
	return next
}

func (r *Ring) resized(size int) *Ring {
	next := &Ring{key: r.key, slots: make([]slot, max(size, 1))}
	last := r.next.Load()
	next.next.Store(last)
	for i := range r.slots {
		next.moveFrom(&r.slots[i], last)
	}
	next.dropOldest(last)
	return next
}

// moveFrom moves the decision of a slot here, unless it is too old for the capacity.
func (r *Ring) moveFrom(from *slot, last uint64) {
	from.mu.Lock()
	defer from.mu.Unlock()
	if from.serial == 0 || from.serial > last || last-from.serial >= uint64(len(r.slots)) {
		return
	}
	to := r.slot(from.serial)
	to.serial, to.call = from.serial, from.call
	r.bytes.Add(to.resize())
	from.serial, from.call = 0, call{}
}

// Entries returns the decisions, oldest first.
func (r *Ring) Entries() []Entry { return slices.Collect(r.All()) }

// All iterates over the decisions, oldest first. It copies one at a time, and skips those that are
// overwritten in the meantime.
func (r *Ring) All() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		checks := slices.Collect(r.checks.own())
		for e := range r.own() {
			for ; len(checks) > 0 && checks[0].At.Before(e.At); checks = checks[1:] {
				if !yield(checks[0]) {
					return
				}
			}
			if !yield(e) {
				return
			}
		}
		slices.Values(checks)(yield)
	}
}

// own is All without r.checks.
func (r *Ring) own() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		last := r.next.Load()
		for serial := last - min(last, uint64(len(r.slots))) + 1; serial <= last; serial++ {
			if e, ok := r.entry(serial); ok && !yield(e) {
				return
			}
		}
	}
}

func (r *Ring) entry(serial uint64) (Entry, bool) {
	s := r.slot(serial)
	s.mu.Lock()
	c, found := call{version: s.version, secrets: s.secrets, decision: s.decision}, s.serial == serial
	copyInputs(&c.reading, &s.reading)
	s.mu.Unlock()
	if !found || serial == 0 {
		return Entry{}, false
	}
	return r.key.masker(c.secrets).Entry(c.version, &c.reading, c.decision), true
}

// Find returns the last decision for the request with this id.
func (r *Ring) Find(id string) (Entry, bool) {
	all := r.FindAll(id)
	if len(all) == 0 {
		return Entry{}, false
	}
	return all[len(all)-1], true
}

// FindAll returns the decisions for all requests with this id, oldest first.
func (r *Ring) FindAll(id string) []Entry {
	all := append(r.withID(id), r.checks.withID(id)...)
	slices.SortStableFunc(all, func(a, b Entry) int { return a.At.Compare(b.At) })
	return all
}

func (r *Ring) withID(id string) (all []Entry) {
	var serials []uint64
	for i := range r.slots {
		s := &r.slots[i]
		s.mu.Lock()
		if s.serial != 0 && string(s.reading.ID) == id {
			serials = append(serials, s.serial)
		}
		s.mu.Unlock()
	}
	slices.Sort(serials)
	for _, serial := range serials {
		if e, ok := r.entry(serial); ok {
			all = append(all, e)
		}
	}
	return all
}
