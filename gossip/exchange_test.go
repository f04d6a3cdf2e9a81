package gossip

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"
)

// firewalled is a socket whose next connections to one address fail.
type firewalled struct {
	*socket
	closedTo string
	failures atomic.Int64
}

func (f *firewalled) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	if address == f.closedTo && f.failures.Add(-1) >= 0 {
		return nil, errCut
	}
	return f.socket.DialTimeout(address, timeout)
}

func TestOnlyALoneSidecarWhoseSeedKeepsRefusingTCPWarns(t *testing.T) {
	const always = 1000
	for name, c := range map[string]struct {
		join     []string // TCP fails for the first
		failures int64
		warnings int
	}{
		"the seed answers only over UDP": {addressesOf(1, 1), always, 1},
		"one join fails":                 {addressesOf(1, 1), 1, 0},
		"another seed works":             {addressesOf(1, 2), always, 0},
		"the seed has not started":       {[]string{addressOf(1, 9)}, always, 0},
		"the seed is the sidecar itself": {[]string{addressOf(2, 2)}, always, 0},
	} {
		t.Run(name, func(t *testing.T) {
			onHost(t, func(t *testing.T, h *host) {
				h.start(2, nil)
				o := h.options(2, c.join...)
				wall := &firewalled{socket: o.Transport.(*socket), closedTo: c.join[0]}
				wall.failures.Store(c.failures)
				log, logged := test.NewNullLogger()
				o.Log, o.Transport = log, wall
				run(t, o, nil)
				time.Sleep(2 * time.Minute)
				warnings := 0
				for _, entry := range logged.AllEntries() {
					if strings.Contains(entry.Message, "firewall, and check the MTU") {
						warnings++
					}
				}
				if warnings != c.warnings {
					t.Errorf("%d warnings, want %d", warnings, c.warnings)
				}
			})
		})
	}
}
