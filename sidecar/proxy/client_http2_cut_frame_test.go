package proxy_test

import (
	"testing"

	"outrider/integration/testkit/poll"
)

// The end of the connection is read together with the start of the frame, so no further event follows.
func TestHTTP2ClientThatLeavesInsideAFrameIsClosed(t *testing.T) {
	t.Parallel()
	const greeting = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	const ping = "\x00\x00\x08\x06\x00\x00\x00\x00\x0012345678"
	s := newSidecar(t, to(newUpstream(t, answers("HTTP/1.1 204 No Content\r\n\r\n"))))
	for i := range 10 * len(ping) {
		c := dialRaw(t, s.addr)
		c.send(greeting + ping + ping[:i%len(ping)]).fin()
		c.rest()
		c.close()
	}
	poll.Until(t, "all connections are closed", func() bool { return s.Clients() == 0 })
}
