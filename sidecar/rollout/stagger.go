package rollout

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// A stagger spreads the activation of a version over the sidecars of a script, and holds back a version that has
// failed at one of them. It is not safe for concurrent use.
type stagger struct {
	id    string        // Options.ID
	peers func() []Peer // Options.Peers; nil without gossip

	turn *turn // nil unless a staggered change is under way
	// awaited is the configuration with which the files wait for turn; nil if the last build did not end that way.
	awaited *Configuration
}

// A Peer is another sidecar that may have the same script.
type Peer struct {
	ID     string // unique in the group
	Name   string // for messages
	Script string // its active version

	Announcement
}

// turnFor returns this sidecar's turn for the code in the files: the one that has begun, or else a new one, which
// is kept only by await.
func (s *stagger) turnFor(inFiles, active identity, h history) *turn {
	if s.turn != nil && s.turn.code == inFiles.code {
		return s.turn
	}
	return &turn{code: inFiles.code, began: time.Now(), share: s.share(inFiles, active, h)}
}

// share spaces the ready sidecars of this script evenly. All of them compute
// the same order, and it differs for each code, so that an idle sidecar is not always the first.
func (s *stagger) share(inFiles, active identity, h history) float64 {
	if s.peers == nil || active.version == NoScript { // peers without a script announce nothing
		return rand.Float64()
	}
	place := func(id string) string { return hashOf([]byte(inFiles.code), []byte(id)) }
	own, codes := place(s.id), s.knownCodes(inFiles, h)
	before, all := 0, 1
	for _, p := range s.peers() {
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
func (s *stagger) knownCodes(inFiles identity, h history) []string {
	codes := []string{inFiles.code}
	if s.turn != nil {
		codes = append(codes, s.turn.code)
	}
	for _, r := range h {
		codes = append(codes, r.code)
	}
	return codes
}

// banOfPeer returns a ban on the version in the files if it has failed at a peer, else nil. Code that is
// active here is never banned, so that its data can still change.
func (s *stagger) banOfPeer(inFiles, active identity, c *Configuration) *ban {
	if s.peers == nil {
		return nil
	}
	for _, p := range s.peers() {
		b := p.Failure.banFor(c)
		if b != nil && b.Code == active.code {
			b.Code = ""
		}
		if b == nil || !b.applies(inFiles) {
			continue
		}
		b.Hash, b.Peer, b.Why = inFiles.version, p.Name, p.Name+" has rolled it back"
		if !p.Failure.RolledBack {
			b.Why = "it is failing at " + p.Name
		}
		return b
	}
	return nil
}

// await notes that the files wait for a turn with a configuration. It does not block.
func (s *stagger) await(t *turn, c *Configuration) { s.turn, s.awaited = t, c }

// stopWaiting notes that the files no longer wait. The turn is kept, in case they wait with the same code again.
func (s *stagger) stopWaiting() { s.awaited = nil }

// end ends the staggered change, so that the next one gets a new turn.
func (s *stagger) end() { s.turn, s.awaited = nil, nil }

// waitIsOver reports whether the files have waited for a turn that has come, or that a peer has made pointless.
func (s *stagger) waitIsOver(inFiles, active identity) bool {
	if s.awaited == nil {
		return false
	}
	return !time.Now().Before(s.turn.at(s.awaited)) || s.banOfPeer(inFiles, active, s.awaited) != nil
}

// A turn is this sidecar's place in a staggered change. New code gets a new turn. New data keeps it,
// so that frequent saves cannot postpone a change for ever.
type turn struct {
	code  string
	began time.Time
	share float64 // of Settings.Stagger that this sidecar waits, 0 to 1
}

func (t *turn) at(c *Configuration) time.Time {
	return t.began.Add(time.Duration(t.share * float64(c.Settings.Stagger)))
}

// check returns a waitError for a version before the turn has come, and nil from then on.
func (t *turn) check(version string, c *Configuration, stale error) error {
	if until := t.at(c); time.Now().Before(until) {
		return &waitError{version, until, stale}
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
