package proxy_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"outrider/sidecar/cluster"
)

// anyUpgrade sets the policy of `upgrades: any`.
func anyUpgrade() option { return policy(func(p *cluster.Policy) { p.AnyUpgrade = true }) }

func TestAnyUpgradeIsForwardedIfThePolicyAllowsIt(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ fields, body, upgrade, want string }{
		"with a body": {
			"Upgrade: tcp\r\nConnection: Upgrade\r\nContent-Length: 13\r\n", `{"Tty":false}`, "tcp",
			"Content-Length: 13\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n" + `{"Tty":false}`,
		},
		"with chunks": {
			"Upgrade: tcp\r\nConnection: Upgrade\r\nTransfer-Encoding: chunked\r\n", "2\r\n{}\r\n0\r\n\r\n", "tcp",
			"Transfer-Encoding: chunked\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n2\r\n{}\r\n0\r\n\r\n",
		},
		"to h2c": {
			"Upgrade: h2c\r\nConnection: Upgrade\r\nContent-Length: 0\r\n", "", "h2c",
			"Content-Length: 0\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n",
		},
		"to h2c with settings": {
			"Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\nContent-Length: 0\r\n", "", "h2c",
			"Connection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAMAAABk\r\nUpgrade: h2c\r\n\r\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			up := newUpstream(t, func(c *far) {
				c.readUntil(row.want)
				c.write("HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: " + row.upgrade + "\r\n\r\nhello")
				c.readUntil("from the client")
				c.write("bye")
			})
			c := dialRaw(t, newSidecar(t, to(up), anyUpgrade()).addr).send(post(row.fields, row.body))
			if head := c.head(); !strings.HasPrefix(head, "HTTP/1.1 101 ") {
				t.Fatalf("the client got %q", head)
			}
			c.expect("hello")
			c.send("from the client").expect("bye")
		})
	}
}

// A backend may switch protocols when it has read enough. What the client still sends of the body
// comes before the new protocol.
func TestTheBytesAfterALongBodyBelongToTheNewProtocol(t *testing.T) {
	t.Parallel()
	const half = 200 << 10
	switched := make(chan struct{})
	up := newUpstream(t, func(c *far) {
		c.readUntil("Upgrade: tcp\r\n\r\n")
		c.drain(half)
		c.write("HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		close(switched)
		c.drain(half)
		c.readUntil("from the client")
		c.write("bye")
	})
	c := dialRaw(t, newSidecar(t, to(up), anyUpgrade()).addr)
	c.send(post("Upgrade: tcp\r\nConnection: Upgrade\r\nContent-Length: "+strconv.Itoa(2*half)+"\r\n", strings.Repeat("x", half)))
	<-switched
	c.send(strings.Repeat("y", half))
	if head := c.head(); !strings.HasPrefix(head, "HTTP/1.1 101 ") {
		t.Fatalf("the client got %q", head)
	}
	c.send("from the client").expect("bye")
}

func TestASwitchOfProtocolsBeforeTheClientHasSentItsBodyIsA502(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.readUntil("Upgrade: tcp\r\n\r\n")
		c.write("HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		_ = c.awaitClose()
	})
	s := newSidecar(t, to(up), anyUpgrade(), retries(0))
	a := s.exchange(t, post("Expect: 100-continue\r\nUpgrade: tcp\r\nConnection: Upgrade\r\nContent-Length: 5\r\n", ""))
	if a.StatusCode != http.StatusBadGateway || !strings.Contains(a.body, "before the end of the request body") {
		t.Errorf("the client got %s %q", a.Status, a.body)
	}
}
