package rollout

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// A Peer is another sidecar that may have the same script.
type Peer struct {
	ID     string // unique in the group
	Name   string // for messages
	Script string // its active version

	Announcement
}

// A turn is this sidecar's place in a staggered change. New code gets a new turn. New data keeps it,
// so that frequent saves cannot postpone a change for ever.
type turn struct {
	code  string
	began time.Time
	share float64 // of Settings.Stagger that this sidecar waits, 0 to 1

	awaited *Configuration // with which the files wait; nil if the last build did not end that way
}

func (t *turn) at(c *Configuration) time.Time {
	return t.began.Add(time.Duration(t.share * float64(c.Settings.Stagger)))
}

// checkTurn returns a waitError for the version in the files before a turn has come, and nil from then on.
func (v *Versions) checkTurn(t *turn, c *Configuration) error {
	if until := t.at(c); time.Now().Before(until) {
		return &waitError{v.inFiles.version, until, v.staleData(v.routing.Load().active)}
	}
	return nil
}

// A waitError says that a version has passed all checks, and is activated later.
type waitError struct {
	version string
	until   time.Time
	stale   error // see staleData
}

func (w *waitError) Error() string {
	text := fmt.Sprintf("version %s waits for this sidecar's turn at %s (script.stagger), and so does any change of the configuration; "+
		"`outrider reload` activates both now", w.version, w.until.Format(time.TimeOnly))
	if w.stale != nil {
		return text + "; until then " + w.stale.Error()
	}
	return text
}

// IsWaiting reports whether a change has failed only because it is not this sidecar's turn yet. Look
// reports a change when it is.
func IsWaiting(err error) bool {
	_, is := errors.AsType[*waitError](err)
	return is
}

// banOfPeer returns a ban on the version in the files if it has failed at a peer, else nil. Code that is
// active here is never banned, so that its data can still change.
func (v *Versions) banOfPeer(c *Configuration) *ban {
	for _, p := range v.options.peers() {
		b := p.Failure.banFor(c)
		if b != nil && b.Code == v.routing.Load().active.code {
			b.Code = ""
		}
		if b == nil || !b.applies(v.inFiles) {
			continue
		}
		b.Hash, b.Peer, b.Why = v.inFiles.version, p.Name, p.Name+" has rolled it back"
		if !p.Failure.RolledBack {
			b.Why = "it is failing at " + p.Name
		}
		return b
	}
	return nil
}

// turnOfFiles returns this sidecar's turn for the code in the files: the one that has begun, or else a new one.
func (v *Versions) turnOfFiles() *turn {
	if v.turn != nil && v.turn.code == v.inFiles.code {
		return v.turn
	}
	return &turn{code: v.inFiles.code, began: time.Now(), share: v.shareOfStagger()}
}

// shareOfStagger spaces the ready sidecars of this script evenly. All of them compute
// the same order, and it differs for each code, so that an idle sidecar is not always the first.
func (v *Versions) shareOfStagger() float64 {
	if v.options.Peers == nil || v.routing.Load().active.hash == NoScript { // peers without a script announce nothing
		return rand.Float64()
	}
	place := func(id string) string { return hashOf([]byte(v.inFiles.code), []byte(id)) }
	own, codes := place(v.options.ID), v.knownCodes()
	before, all := 0, 1
	for _, p := range v.options.Peers() {
		if !p.Ready || !slices.Contains(codes, p.Code) {
			continue
		}
		if all++; place(p.ID) < own {
			before++
		}
	}
	return float64(before) / float64(all)
}

// knownCodes returns the code in the files, and that which they have held lately. A peer that runs
// other code is taken to have another script.
func (v *Versions) knownCodes() []string {
	codes := []string{v.inFiles.code}
	if v.turn != nil {
		codes = append(codes, v.turn.code)
	}
	for _, r := range v.history {
		codes = append(codes, r.code)
	}
	return codes
}

// waitIsOver reports whether the files have waited for a turn that has come, or that a peer has made
// pointless. The caller holds changing.
func (v *Versions) waitIsOver() bool {
	t := v.turn
	return t != nil && t.awaited != nil && (!time.Now().Before(t.at(t.awaited)) || v.banOfPeer(t.awaited) != nil)
}
