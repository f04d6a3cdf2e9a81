package cluster

import "time"

// confirmingStreak is the number of failed attempts in a row that confirm a suspicion.
const confirmingStreak = 3

// RecordAttempt records whether an attempt on b has failed. After three failures in a row, a suspect is
// picked after the backends that are up, whatever its weight, until an attempt on it succeeds.
// RecordAttempt takes a lock only when that changes.
func (c *Cluster) RecordAttempt(b *Backend, failed bool) {
	if !b.updateStreak(failed) || b.latestState() != Suspect {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.latestState() == Suspect && !c.patch(b, Suspect) {
		c.rotate(time.Now())
	}
}

// updateStreak reports whether the result of keepsFailing has changed.
func (b *Backend) updateStreak(failed bool) bool {
	if failed {
		return b.streak.Add(1) == confirmingStreak
	}
	return b.streak.Load() > 0 && b.streak.Swap(0) >= confirmingStreak // most calls need only the load
}

func (b *Backend) keepsFailing() bool { return b.streak.Load() >= confirmingStreak }
