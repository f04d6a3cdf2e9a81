package gossip

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"testing"

	"outrider/integration/tools/poll"
	"outrider/integration/tools/program"
)

func TestPeersAreFoundByDNSAfterATotalOutage(t *testing.T) {
	t.Parallel()
	loopback, dns := newNetwork(), &zone{}
	port := netip.MustParseAddrPort(program.FreeAddress(t)).Port() // peers that share a name share the port
	survivor := at("survivor", "127.0.0.1", port)
	survivor.Join, survivor.Resolve = []string{"peers"}, dns.resolve
	first := run(t, at("first", "127.0.0.2", port), loopback.attach(t))
	dns.set(nil, "127.0.0.1", "127.0.0.2")
	s := run(t, survivor, loopback.attach(t))
	acquainted(t, s, first)

	loopback.isolate(1, first) // it crashes
	poll.Until(t, "nobody is left", func() bool { return len(s.Peers()) == 0 })
	dns.set(notFound())
	dns.askedTwiceMore(t)

	second := run(t, at("second", "127.0.0.3", port), loopback.attach(t))
	dns.set(nil, "127.0.0.1", "127.0.0.3")
	poll.Until(t, "the new peer is found", func() bool {
		p := s.Peers()
		return len(p) == 1 && p[0].Name == "second" && len(second.Peers()) == 1
	})
}

func TestPeersThatStartTogetherFindEachOther(t *testing.T) {
	t.Parallel()
	dns := &zone{}
	addrs := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"}
	port := netip.MustParseAddrPort(program.FreeAddress(t)).Port() // peers that share a name share the port
	dns.set(nil, addrs...)
	var nodes []*node
	for _, a := range addrs {
		o := at("n"+a, a, port)
		o.Join, o.Resolve = []string{"peers"}, dns.resolve
		nodes = append(nodes, run(t, o, nil))
	}
	acquainted(t, nodes...)
}

func TestAddressRemovedFromDNSIsNotRetried(t *testing.T) {
	t.Parallel()
	stranger, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Close()
	calls := make(chan string, 1000) // the clients' addresses
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := stranger.Accept()
			if err != nil {
				return
			}
			calls <- conn.RemoteAddr().String()
			conn.Close()
		}
	})
	defer accepting.Wait()
	defer stranger.Close()

	dns := &zone{}
	dns.set(nil, "127.0.0.2")
	o := options("a")
	_, port, _ := net.SplitHostPort(stranger.Addr().String())
	o.Join, o.Resolve = []string{"peers:" + port}, dns.resolve
	run(t, o, nil)
	<-calls
	dns.set(errors.New("the resolver does not answer"))
	dns.askedTwiceMore(t)
	for len(calls) > 0 {
		<-calls
	}
	<-calls // the previous addresses stay while the lookup fails

	dns.set(notFound())
	dns.askedTwiceMore(t) // the previous round has ended
	last, err := net.Dial("tcp", stranger.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer last.Close()
	for <-calls != last.LocalAddr().String() { // connections are accepted in their order
	}
	dns.askedTwiceMore(t)
	if n := len(calls); n > 0 {
		t.Errorf("tried %d times more", n)
	}
}
