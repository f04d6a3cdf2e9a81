package rollout

import (
	"iter"

	"outrider/scripting"
	"outrider/scripting/record"
)

// keepDecisions sets the number of recorded decisions. Existing ones are kept as far as they
// fit.
func (v *Versions) keepDecisions(n int) {
	ring := v.records.Load()
	switch {
	case n == 0:
		v.records.Store(nil)
	case ring == nil:
		v.records.Store(record.NewRing(n))
	case ring.Size() != n:
		v.records.Store(ring.Resized(n))
	}
}

// note records a decision.
func (v *Versions) note(hash string, secrets record.Secrets, n *scripting.Inputs, d scripting.Decision) {
	if ring := v.records.Load(); ring != nil {
		ring.Add(hash, secrets, n, d)
	}
}

// Decisions returns the recorded decisions, the oldest first.
func (v *Versions) Decisions() []record.Entry {
	if ring := v.records.Load(); ring != nil {
		return ring.Entries()
	}
	return nil
}

// AllDecisions iterates over the recorded decisions, the oldest first, without copying them all.
func (v *Versions) AllDecisions() iter.Seq[record.Entry] {
	if ring := v.records.Load(); ring != nil {
		return ring.All()
	}
	return func(func(record.Entry) bool) {}
}

// Decision returns the last recorded decision for the request with this id.
func (v *Versions) Decision(id string) (record.Entry, bool) {
	if ring := v.records.Load(); ring != nil {
		return ring.Find(id)
	}
	return record.Entry{}, false
}

// DecisionsOn returns the recorded decisions on all requests with this id, the oldest first. v may be nil.
func (v *Versions) DecisionsOn(id string) []record.Entry {
	if v == nil {
		return nil
	}
	if ring := v.records.Load(); ring != nil {
		return ring.FindAll(id)
	}
	return nil
}

// Mask returns a text, such as a path, with hashes in place of the secrets of ctx.env. v may be nil.
func (v *Versions) Mask(text string) string {
	if v == nil {
		return text
	}
	return v.routing.Load().active.mask(text)
}
