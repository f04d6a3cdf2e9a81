package proxy_test

import (
	"testing"
	"time"

	"outrider/integration/tools/poll"
)

func TestAStuckRouteThatReturnsReleasesItsMemory(t *testing.T) {
	t.Parallel()
	router, option := newSticky(t, 10*time.Millisecond)
	sc := newSidecar(t, option)
	c := dialRaw(t, sc.addr)
	expectBody(t, c.send(stuck).response(), "overdue")
	c.fin()
	router.let()
	poll.Until(t, "all memory is released", func() bool { return sc.Buffered() == 0 })
}
