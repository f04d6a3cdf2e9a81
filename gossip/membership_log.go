package gossip

import (
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/time/rate"
)

const (
	farewellWait = 3 * leaveTimeout // for the farewell of a peer that memberlist has removed
	maxNamed     = 10               // peers in one line of the log
	logBurst     = 10               // reports in a row; then one in each logInterval
	logInterval  = 30 * time.Second
)

// An event is a kind of change of the members.
type event int

const (
	peerDied event = iota
	peerLeft
	peerJoined
	eventKinds
)

// membershipLog collects the changes of the members until they are logged. The rate limit delays
// them and drops none.
type membershipLog struct {
	pending membershipReport
	missing map[string]missingPeer // by ID: removed, so far without a farewell
	limit   *rate.Limiter
	deaths  *rate.Limiter // further reports, if they have a death
}

type missingPeer struct {
	Peer
	since time.Time
}

func newMembershipLog() *membershipLog {
	every := rate.Every(logInterval)
	return &membershipLog{missing: map[string]missingPeer{}, limit: rate.NewLimiter(every, logBurst), deaths: rate.NewLimiter(every, logBurst)}
}

func (l *membershipLog) added(p Peer) {
	l.settle(p.ID, peerDied)
	l.pending.add(peerJoined, p)
}

func (l *membershipLog) removed(p Peer, now time.Time) {
	l.missing[p.ID] = missingPeer{p, now}
}

// left notes the farewell of a removed peer, and reports whether it is the first one.
func (l *membershipLog) left(id string) bool { return l.settle(id, peerLeft) }

// settle notes what became of a peer, and reports whether it was missing.
func (l *membershipLog) settle(id string, e event) bool {
	p, ok := l.missing[id]
	if ok {
		delete(l.missing, id)
		l.pending.add(e, p.Peer)
	}
	return ok
}

// take returns the changes that are due to be logged.
func (l *membershipLog) take(now time.Time) (due membershipReport) {
	for id, p := range l.missing {
		if now.Sub(p.since) >= farewellWait {
			l.settle(id, peerDied)
		}
	}
	if l.pending != due && l.limit.AllowN(now, 1) || l.pending[peerDied].count > 0 && l.deaths.AllowN(now, 1) {
		due, l.pending = l.pending, due
	}
	return due
}

// A membershipReport counts the peers of each event, and names the first ones.
type membershipReport [eventKinds]struct {
	count int
	names [maxNamed]string
}

func (r *membershipReport) add(e event, p Peer) {
	if r[e].count < maxNamed {
		r[e].names[r[e].count] = p.Name + " (" + p.Address.String() + ")"
	}
	r[e].count++
}

// logMembership logs one line for each kind of change that is due.
func (m *Mesh) logMembership() {
	m.mu.Lock()
	due, peers := m.peers.changes.take(time.Now()), m.peers.count()
	m.mu.Unlock()
	for e, line := range [eventKinds]struct {
		level logrus.Level
		text  string
	}{
		peerDied:   {logrus.WarnLevel, "gossip: peers died or cannot be reached"},
		peerLeft:   {logrus.InfoLevel, "gossip: peers left"},
		peerJoined: {logrus.InfoLevel, "gossip: peers joined"},
	} {
		if count := due[e].count; count > 0 {
			names := strings.Join(due[e].names[:min(count, maxNamed)], ", ")
			m.log.WithFields(logrus.Fields{"count": count, "names": names, "peers": peers}).Log(line.level, line.text)
		}
	}
}
