package gossip

import (
	"errors"
	"net"
	"sync"
	"testing"
)

func TestAddressRemovedFromDNSIsNotRetried(t *testing.T) {
	t.Parallel()
	stranger, err := net.Listen("tcp", "127.0.0.1:0")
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
	dns.set(nil, "127.0.0.1")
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
