package gossip

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestRandomPeersAreDistinctAndUniform(t *testing.T) {
	p, rng := newPeers(Peer{}), rand.New(rand.NewPCG(5, 6))
	const of, rounds = 10, 5000
	for i := range of {
		p.put(memberlist.Node{Name: fmt.Sprintf("api-%d", i)}, time.Now())
	}
	chosen := map[string]int{}
	for range rounds {
		nodes := p.some(3, rng)
		slices.SortFunc(nodes, func(a, b memberlist.Node) int { return cmp.Compare(a.Name, b.Name) })
		if distinct := slices.CompactFunc(slices.Clone(nodes), func(a, b memberlist.Node) bool { return a.Name == b.Name }); len(distinct) != 3 {
			t.Fatalf("%v are not three", nodes)
		}
		for _, n := range nodes {
			chosen[n.Name]++
		}
	}
	for id, n := range chosen {
		if want := rounds * 3 / of; len(chosen) != of || n < want*9/10 || n > want*11/10 {
			t.Errorf("%s was chosen %d times of about %d, and %d of %d peers at all", id, n, want, len(chosen), of)
		}
	}
	if got := len(p.some(20, rng)); got != of {
		t.Errorf("of %d peers %d are given when 20 are wanted", of, got)
	}
}

func TestPeerDigestDependsOnlyOnCurrentMembers(t *testing.T) {
	came := newPeers(Peer{})
	stayed := newPeers(Peer{})
	for i := range 20 {
		node := memberlist.Node{Name: fmt.Sprintf("api-%d", i)}
		came.put(node, time.Now())
		came.put(node, time.Now()) // its metadata changed
		if i%2 == 0 {
			stayed.put(node, time.Now())
		}
	}
	for i := range 20 {
		if i%2 == 1 {
			came.remove(fmt.Sprintf("api-%d", i))
			came.remove(fmt.Sprintf("api-%d", i))
		}
	}
	if came.digest("me") != stayed.digest("me") || came.digest("me") == came.digest("you") || len(came.all()) != 10 {
		t.Errorf("digests %x and %x, of %d peers", came.digest("me"), stayed.digest("me"), len(came.all()))
	}
	if !slices.IsSortedFunc(came.all(), func(a, b Peer) int { return cmp.Compare(a.ID, b.ID) }) {
		t.Errorf("%v are out of order", came.all())
	}
}

func TestLaterProcessAtAnAddressReplacesTheEarlier(t *testing.T) {
	at := func(id string, observer Observer, started int64) memberlist.Node {
		return memberlist.Node{Name: id, Addr: net.IPv4(10, 0, 0, 7), Port: 6191, Meta: encodeMeta(metadata{observer: observer, started: time.UnixMilli(started)})}
	}
	former, later := at("a-1", 1, 1000), at("a-2", 2, 2000)
	for name, order := range map[string][]memberlist.Node{"in order": {former, later}, "in the other order": {later, former}} {
		p := newPeers(Peer{})
		for _, node := range order {
			p.put(node, time.Now())
		}
		if p.observes(1) || !p.observes(2) || p.count() != 1 {
			t.Errorf("%s: %+v", name, p.all())
		}
		if before, after := p.remove("a-2"); before != 2 || after != 1 || !p.observes(1) {
			t.Errorf("%s: the later one was no successor, and %v %v are replaced", name, before, after)
		}
	}
	p := newPeers(Peer{ID: "me-1", Started: time.UnixMilli(3000)})
	p.put(former, time.Now())
	if gone := p.locate(netip.MustParseAddrPort("10.0.0.7:6191")); len(gone) != 1 || gone[0] != 1 || p.count() != 0 {
		t.Errorf("a process still knows its predecessor: %v, %+v", gone, p.all())
	}
	if p.put(former, time.Now()); p.count() != 0 {
		t.Error("a process learns of its predecessor from a peer, and believes that it lives")
	}
}
