//go:build !portable

package stream_test

import (
	"testing"

	"outrider/integration/tools/poll"
	"outrider/sidecar/stream"
)

func TestAParkedConnectionThatEndsOrReceivesDataLeavesThePoolAtOnce(t *testing.T) {
	for name, hurt := range hurts {
		t.Run(name, func(t *testing.T) {
			l := running(t, stream.NewLoop())
			c, f := upstream(t, l)
			var g gone
			if !c.Park(g.tell) {
				t.Fatal("an idle connection was not parked")
			}
			hurt(f)
			poll.Until(t, "the end", func() bool { return l.Open() == 0 })
			if c.Unpark() {
				t.Error("it came back")
			}
			if n := g.n.Load(); n != 1 {
				t.Errorf("Gone was called %d times", n)
			}
		})
	}
}
