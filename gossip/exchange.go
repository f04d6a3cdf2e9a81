package gossip

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
)

// An exchange of all members and claims is the most expensive thing that a sidecar does, and it is needed most
// while hosts are short of CPU time. So there is one at a time, it has time to finish, and the slower it was, the
// later comes the next.
const (
	exchangeTimeout = 10 * time.Second
	pauseFactor     = 4 // of the time that an exchange took
	minPause        = 50 * time.Millisecond
	maxPause        = 5 * time.Second

	silentAtOnce   = 32
	silentInterval = 20 * time.Millisecond

	// minMismatches is the number of pings in a row that must show other members. memberlist announces a
	// new member a few times, and then not again before the next push/pull.
	minMismatches = 3
	maxMismatches = 48 // between two exchanges
)

// exchangeFor waits for a time, and makes the exchanges that are due meanwhile. It reports whether wake, which may be
// nil, has ended the wait.
func (d *discovery) exchangeFor(ctx context.Context, wait time.Duration, wake <-chan struct{}) bool {
	end := time.NewTimer(wait)
	defer end.Stop()
	for {
		for a, ok := d.nextExchange(); ok && ctx.Err() == nil; a, ok = d.nextExchange() {
			began := time.Now()
			d.exchange(a)
			sleep(ctx, pauseAfter(time.Since(began)))
		}
		select {
		case <-d.exchanges:
		case <-wake:
			return true
		case <-end.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// pauseAfter returns the pause after work that took some time.
func pauseAfter(took time.Duration) time.Duration {
	return min(max(pauseFactor*took, minPause), maxPause)
}

// nextExchange returns the address of a sidecar that is no member yet, or else of a peer that knows other members.
func (d *discovery) nextExchange() (a netip.AddrPort, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for a, c := range d.contacts {
		if !c.due {
			continue
		}
		if c.due = false; !c.exchanging && !d.recognizes(a) {
			c.exchanging = true
			return a, true
		}
	}
	a, d.syncAt = d.syncAt, netip.AddrPort{}
	return a, a.IsValid()
}

// exchange exchanges all members and claims with the sidecar at an address.
func (d *discovery) exchange(a netip.AddrPort) {
	before := d.count()
	_, err := d.list().Join([]string{a.String()})
	d.mu.Lock()
	d.exchanged = d.exchanged || err == nil && d.peers.count() > 0
	if c := d.contacts[a]; c != nil {
		_, member := d.peers.at(a)
		c.exchanging, c.anonymous = false, err == nil && c.owner == "" && !member && d.peers.count() > 0
	}
	d.mu.Unlock()
	d.checkJoinable(a, err)
	if err != nil {
		d.log.WithError(err).WithField("address", a).Debug("gossip: join")
	} else if after := d.count(); after > before {
		d.log.WithFields(logrus.Fields{"address": a, "peers": after}).Info("gossip: joined")
	}
}

// minFailedJoins excuses a sidecar that has stopped right after its answer.
const minFailedJoins = 2

// checkJoinable notes the result of an exchange, and warns if this sidecar stays alone although another one
// answers its greetings.
func (d *discovery) checkJoinable(a netip.AddrPort, err error) {
	if d.countFailure(a, err) < minFailedJoins || !d.alone() {
		return
	}
	d.unjoined.Do(func() {
		d.log.WithError(err).WithField("address", a).Warn(
			"gossip: a sidecar answers over UDP, but cannot be joined over TCP; open the port for TCP in the firewall, and check the MTU between the hosts")
	})
}

// countFailure updates the failures of a contact, and returns them.
func (d *discovery) countFailure(a netip.AddrPort, err error) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.contacts[a]
	if c == nil {
		return 0
	}
	if c.failures++; err == nil || c.owner == "" || c.owner == d.id {
		c.failures = 0
	}
	return c.failures
}

// joinSilent tries to join the addresses that have not answered a greeting. Most are dead, but UDP may be
// blocked, or the answer lost.
func (d *discovery) joinSilent(ctx context.Context) {
	var joins sync.WaitGroup
	defer joins.Wait()
	places := make(chan struct{}, silentAtOnce)
	for {
		var addresses []netip.AddrPort
		select {
		case <-ctx.Done():
			return
		case addresses = <-d.silent:
		}
		for _, a := range addresses {
			select {
			case <-ctx.Done():
				return
			case places <- struct{}{}:
			}
			if !d.claimSilent(a) {
				<-places
				continue
			}
			joins.Go(func() {
				d.exchange(a)
				<-places
			})
			sleep(ctx, silentInterval)
		}
	}
}

// claimSilent reports whether an address is still an unknown contact without an answer or an exchange, and then
// marks it as having an exchange.
func (d *discovery) claimSilent(a netip.AddrPort) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.contacts[a]
	if c == nil || c.owner != "" || c.exchanging || d.recognizes(a) {
		return false
	}
	c.exchanging = true
	return true
}

// mismatches counts the pings in a row whose peer reported other members than this sidecar knows.
type mismatches struct {
	count int
	extra int // required beyond minMismatches
}

// note counts a ping, and reports whether an exchange is due. A single mismatch is normal while a member joins or
// leaves. While exchanges do not end the mismatches, each waits twice as long as the one before.
func (s *mismatches) note(differs bool) bool {
	if !differs {
		*s = mismatches{}
		return false
	}
	if s.count++; s.count < minMismatches+s.extra {
		return false
	}
	*s = mismatches{extra: min(2*s.count, maxMismatches) - minMismatches}
	return true
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
