package stream

import "time"

// A stall is the time since a party last started a request. Its times are in milliseconds.
type stall struct {
	// length is the least time that each of the party's running requests has taken so far.
	length int64
	// running counts those requests.
	running int64
	// maxWait is the time for which a request may wait.
	maxWait int64
	// ranOut is set if other work was refused for lack of memory during the stall.
	ranOut bool
}

// partyStall is the time without a start after which a party counts as stalled, not as busy.
const partyStall = 2 * time.Second

// stallOf returns the current stall of p. The caller holds parties.mu.
func (a *admission) stallOf(p *Party, now int64) stall {
	return stall{
		length: now - p.startedAt, running: p.running.Load(), maxWait: a.maxWait.Load(),
		ranOut: a.parties.ranOutAt.Load() > p.startedAt,
	}
}

// expectsLoss reports whether work will be lost even if a request keeps its place behind so many others. A slow
// backend looks like a hung one at first, so it assumes that the running requests end now, and that later ones
// take as long.
func (s stall) expectsLoss(waited, ahead int64) bool {
	if s.length < millis(partyStall) {
		return false
	}
	rounds := ahead / max(s.running, 1)
	return s.ranOut || s.length >= s.maxWait || waited+rounds*s.length >= s.maxWait
}

// NoteOutOfMemory records that work was refused for lack of memory. The requests of stalled parties then make room.
func (l *Loop) NoteOutOfMemory() { l.admission.parties.ranOutAt.Store(l.alarm.Now()) }
