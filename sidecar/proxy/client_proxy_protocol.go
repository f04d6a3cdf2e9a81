package proxy

import (
	"errors"
	"io"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/wire/proxyproto"
	"outrider/sidecar/internal/wire/stream"
)

// awaitProxyHeader starts a client connection that begins with a PROXY protocol header.
// As with a first request, no task waits for it.
func (s *Server) awaitProxyHeader(c *client) {
	if !c.trustedBy(s.settings.Load()) {
		c.reject("its address is not in trusted_proxies")
		return
	}
	c.awaitsProxyHeader = true
	c.headDeadline()
	s.loop.Start(c.conn, c)
}

// readProxyHeader reads the PROXY protocol header of a connection and takes the
// client's address from it.
func (c *client) readProxyHeader() stream.Next {
	for {
		header, size, err := proxyproto.Parse(c.conn.Bytes())
		switch {
		case err != nil:
			return c.reject(err.Error())
		case size > 0:
			c.conn.Advance(size)
			return c.acceptProxyHeader(&header)
		}
		err = stream.ErrTimeout
		if left := c.Idle(); left > 0 { // although bytes keep arriving
			c.conn.SetReadLimit(min(left, partialHeadWait))
			err = c.conn.Fill(stream.SmallBuffer, nil)
		}
		switch {
		case err == nil:
		case err == stream.ErrTimeout && c.Idle() > 0: //nolint:errorlint // never wrapped
			return stream.More
		case errors.Is(err, io.EOF):
			return c.reject("the connection ended inside the PROXY protocol header")
		default:
			return c.reject("the PROXY protocol header is incomplete: " + cause.Of(err, c.server.settings.Load().Limits.HeadTimeout))
		}
	}
}

// acceptProxyHeader applies a PROXY protocol header to the client and starts TLS, TCP
// or HTTP.
func (c *client) acceptProxyHeader(header *proxyproto.Header) stream.Next {
	c.awaitsProxyHeader, c.headDue = false, 0
	if header.Source.IsValid() {
		c.proxyInfo = header
		c.setAddr(header.Source.Addr())
	}
	switch {
	case c.listener.usesTLS():
		c.server.startTLS(c)
	case c.listener.isTCP():
		c.start()
	default:
		return stream.Keep
	}
	return stream.Done
}

// reject closes a connection without a valid PROXY protocol header from a trusted
// client.
func (c *client) reject(reason string) stream.Next {
	c.server.counts.proxyProtocolRefused.Add(1)
	c.server.clientWarnings.Warn("proxy_protocol "+c.ip, logrus.Fields{"client": c.ip, "listener": c.listener.Settings().Name, "reason": reason},
		"a connection to a listener with proxy_protocol was refused")
	c.conn.Close()
	c.Gone()
	return stream.Done
}
