package rollout

import (
	"strings"
	"time"

	"outrider/scripting"
)

// Bodiless has the methods that a Request adds to scripting.LiveRequest, for one without a body that is never taken away.
type Bodiless struct{}

func (Bodiless) InTime() bool                   { return true }
func (Bodiless) Pin(any)                        {}
func (Bodiless) Pinned() any                    { return nil }
func (Bodiless) EarlyBody() []byte              { return []byte{} }
func (Bodiless) Answered() []scripting.Answered { return nil }
func (Bodiless) ReleaseParsed()                 {}

// Judge does what Supervise does at each turn, for tests that expect nothing to happen.
func (v *Versions) Judge() { v.judge() }

// AwaitChange returns when the change that is under way, if any, has ended.
func (v *Versions) AwaitChange() {
	v.changing.Lock()
	defer v.changing.Unlock()
}

// CompareAll lets a comparison repeat all recorded decisions, however long a busy machine takes for that.
func (v *Versions) CompareAll() { v.compareLimit = time.Hour }

// Backdate moves the replacement of all earlier versions into the past.
func (v *Versions) Backdate(by time.Duration) {
	v.changing.Lock()
	defer v.changing.Unlock()
	for _, r := range v.history[:len(v.history)-1] {
		r.replaced = r.replaced.Add(-by)
	}
	v.renew(v.routing.Load().active)
}

// RewriteBannedCode replaces a text in the code that was rolled back last, also in state_dir.
func (v *Versions) RewriteBannedCode(old, text string) {
	bad := v.history.last(func(r *retained) bool { return r.standing == rolledBack })
	before, after, _ := strings.Cut(string(bad.snapshot.Code), old)
	bad.snapshot.Code = []byte(before + text + after)
	v.bans = bans{}.add(bad, v.history.active(), lack{}, nil)
	v.saveState()
}

// Wait lets time pass for the turn of a staggered change.
func (v *Versions) Wait(d time.Duration) {
	v.changing.Lock()
	defer v.changing.Unlock()
	if t := v.stagger.turn; t != nil {
		t.began = t.began.Add(-d)
	}
}
