//go:build !portable

package proxy_test

import (
	"strconv"
	"strings"
	"testing"

	"outrider/sidecar/proxy"
)

func TestASlowClientGetsWhatTheBackendSentBeforeItsReset(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, greets("hi"))
	sc := newSidecar(t, overTCP, to(up))
	c := dialRaw(t, sc.addr)
	c.expect("hi")
	text := strings.Repeat("x", 256<<10) // more than the client's kernel takes, and less than the sidecar's
	backend := up.conn(0)
	backend.write(text)
	until(t, "the sidecar has taken all", func() bool { return sc.cluster.Backends()[0].Counters().TCPReceived.Load() == uint64(len("hi"+text)) })
	backend.reset()
	until(t, "the sidecar has seen the reset", func() bool { return sc.Ordinary() == 1 || sc.Active() == 0 })
	if got, err := c.rest(); got != text || err == nil {
		t.Errorf("the client got %d of %d bytes and then %v, want all and a reset", len(got), len(text), err)
	}
}

// A task for each message of a broadcast would take too much memory.
func TestMessagesOfAnySizePassWhileMemoryIsShort(t *testing.T) {
	t.Parallel()
	sizes := []int{1, 16 << 10, 20_000, 32 << 10, 128 << 10, 128<<10 + 1, 1 << 20}
	_, c, _ := tunnelled(t, func(c *far) {
		for i, size := range sizes {
			c.readUntil(strconv.Itoa(i) + ";")
			c.write(strings.Repeat(strconv.Itoa(i), size))
		}
	}, limited(func(l *proxy.Limits) { l.Memory = 1 }))
	for i, size := range sizes {
		c.send(strconv.Itoa(i) + ";").expect(strings.Repeat(strconv.Itoa(i), size))
	}
}
