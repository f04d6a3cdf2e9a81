package gossip

import (
	"net"
	"net/netip"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
)

func TestEmptyPacketsAreIgnored(t *testing.T) {
	t.Parallel()
	log, _ := test.NewNullLogger()
	s, err := openSockets(netip.MustParseAddrPort("127.0.0.1:0"), newJournal(log))
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	conn, err := new(net.Dialer).DialContext(t.Context(), "udp", s.udp.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, text := range []string{"", "next"} {
		if _, err := conn.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if got := <-s.PacketCh(); string(got.Buf) != "next" {
		t.Errorf("memberlist gets the packet %q", got.Buf)
	}
}
