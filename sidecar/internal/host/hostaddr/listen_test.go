package hostaddr

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"outrider/integration/testkit/program"
)

func TestProbeFindsAServerOnAnOverlappingAddress(t *testing.T) {
	for _, c := range []struct{ network, taken, wanted string }{
		{"tcp", "127.0.0.1", ""}, {"tcp4", "", "::"}, {"tcp", "", "127.0.0.1"}, {"tcp4", "", "127.0.0.1"},
	} {
		_, port, _ := net.SplitHostPort(program.FreeAddress(t))
		wanted := net.JoinHostPort(c.wanted, port)
		if err := probeOverlapping(wanted); err != nil {
			t.Errorf("%+v, while the port is free: %v", c, err)
		}
		server, err := net.Listen(c.network, net.JoinHostPort(c.taken, port))
		if err != nil {
			t.Fatal(err)
		}
		if err := probeOverlapping(wanted); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("%+v: got %v, want EADDRINUSE", c, err)
		}
		program.StopListening(server)
	}
}
