package proxy_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestRetriedRequestWithExpectGetsOne100Continue(t *testing.T) {
	t.Parallel()
	const (
		invitation = "HTTP/1.1 100 Continue\r\n\r\n"
		refusal    = "HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n"
	)
	invites := func(c *far) {
		c.readUntil("\r\n\r\n")
		c.write(invitation)
		c.readUntil("end")
	}
	for name, row := range map[string]struct {
		size  int
		first script
	}{
		"503 after the body":          {10, func(c *far) { invites(c); c.write(refusal) }},
		"closed after the body":       {10, invites},
		"503 in place of a long body": {100_000, func(c *far) { c.readUntil("\r\n\r\n"); letIdle(); c.write(refusal); _ = c.awaitClose() }},
	} {
		t.Run(name, func(t *testing.T) {
			body := strings.Repeat("x", row.size) + "end"
			second := newUpstream(t, func(c *far) {
				c.write(invitation)
				if got := c.request().body; got != body {
					t.Errorf("the second backend got %d bytes of %d", len(got), len(body))
				}
				c.write(ok)
			})
			sc := newSidecar(t, to(newUpstream(t, row.first), second), retryOn(503))
			(&attemptsRow{sidecar: sc, backends: make([]string, 2)}).beginWithA()
			c := dialRaw(t, sc.addr).send(fmt.Sprintf("PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: %d\r\n\r\n", len(body)))
			if head := c.head(); head != invitation {
				t.Fatalf("got %q", head)
			}
			if head := c.send(body).head(); !strings.HasPrefix(head, "HTTP/1.1 200") {
				t.Errorf("got %q", head)
			}
		})
	}
}
