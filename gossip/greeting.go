package gossip

import (
	"context"
	"net/netip"
	"strings"

	"github.com/hashicorp/memberlist"
)

// A greeting asks which sidecar is at an address, or answers that. It takes one small packet, whereas a
// join carries all members in both directions, and does not tell who has answered.
type greeting struct {
	to      netip.AddrPort // the address that was asked
	replyTo netip.AddrPort // of a question
	owner   string         // of an answer: the sidecar's ID
}

// These are the states of the claims that carry greetings; see [farewell]. The key is
// the address that was asked, a space, and replyTo or owner.
const (
	greetingQuestion State = 140
	greetingAnswer   State = 141
)

// maxQuestions limits the greetings that wait for their answer.
const maxQuestions = 256

func encodeGreeting(g greeting) []byte {
	state, rest := greetingAnswer, g.owner
	if g.owner == "" {
		state, rest = greetingQuestion, g.replyTo.String()
	}
	return encodeClaims([]Claim{{State: state, Seq: 1, Key: g.to.String() + " " + rest}})
}

func decodeGreeting(c Claim) (g greeting, ok bool) {
	to, rest, _ := strings.Cut(c.Key, " ")
	g.to, _ = netip.ParseAddrPort(to)
	if c.State == greetingAnswer {
		g.owner = rest
	} else {
		g.replyTo, _ = netip.ParseAddrPort(rest)
	}
	return g, g.to.IsValid() && len(to) <= maxAddressText && (g.owner != "" || g.replyTo.IsValid())
}

// maxAddressText leaves room for an ID in the key of an answer. Only the zone of an address could be longer.
const maxAddressText = 100

// greet asks who is at a contact's address, and reports false if that is known.
func (d *discovery) greet(a netip.AddrPort) bool {
	d.mu.Lock()
	known, own := d.recognizes(a), d.address
	if !known {
		d.contacts[a].owner = ""
	}
	d.mu.Unlock()
	if !known {
		d.sendGreeting(a, greeting{to: a, replyTo: own})
	}
	return !known
}

func (d *discovery) sendGreeting(to netip.AddrPort, g greeting) {
	if err := d.list().SendToAddress(memberlist.Address{Addr: to.String()}, encodeGreeting(g)); err != nil {
		d.log.WithError(err).WithField("address", to).Debug("gossip: cannot send a greeting")
	}
}

// noteGreeting has a question answered, or notes the answer to one of this sidecar.
func (d *discovery) noteGreeting(g greeting) {
	if g.owner == "" {
		select {
		case d.questions <- g:
		default: // its sender joins by TCP
		}
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.contacts[g.to]; c != nil {
		c.owner, c.anonymous, c.due = g.owner, false, true
		signal(d.exchanges)
	}
}

// answerGreetings answers questions until ctx is done.
func (d *discovery) answerGreetings(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case g := <-d.questions:
			d.sendGreeting(g.replyTo, greeting{to: g.to, owner: d.ownID()})
		}
	}
}
