package proxy

import (
	"bytes"
	"unsafe"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/http1"
)

// Admit implements http2.Handler: it paces the GETs of a connection. Other sidecars and trusted proxies
// are exempt, because their connections carry the requests of many clients.
func (c *client) Admit() bool {
	st, carrier := c.stream, c.stream.carrier
	if c.peer != nil || !bytes.HasPrefix(st.Bytes(), []byte("GET ")) || carrier.trustedBy(c.server.settings.Load()) {
		return true
	}
	if carrier.pacer == nil {
		carrier.pacer = c.server.budget.NewPacer(carrier.session.Backlogged)
	}
	if c.pacer = carrier.pacer; c.pacer.Join(c.conn) {
		return true
	}
	c.pacer.Wait(budget.Download{Conn: c.conn, Size: int64(unsafe.Sizeof(*st)), Important: holdsUpPage(st.Bytes()), Refuse: c.refuseStream})
	return false
}

// holdsUpPage reports whether a browser asks for something other than an image, such as a script at the end of a page.
// The head comes from HTTP/2, so its names are in lower case.
func holdsUpPage(head []byte) bool {
	_, destination, found := bytes.Cut(head, []byte("\r\nsec-fetch-dest: "))
	return found && !bytes.HasPrefix(destination, []byte("image\r"))
}

// refuseStream ends a stream that its pacer has not started. The client may send the request again.
func (c *client) refuseStream() {
	if !c.conn.Lost() {
		c.server.noteOutOfMemory()
	}
	c.pacer = nil
	c.stream.Refuse()
	c.stream.Discard()
}

// excludeReadAhead tells the pacer if the request goes to a cluster that does not serve it over HTTP/2.
func (x *exchange) excludeReadAhead(to *cluster.Cluster) {
	if c := x.client; c.stream != nil && c.pacer != nil {
		if p := to.Policy().Protocol; p != cluster.HTTP2 && p != cluster.Negotiated {
			c.pacer.ExcludeReadAhead(c.conn)
		}
	}
}

// beginDownload tells the pacer of a response, unless that is an event stream, which is silent most of the time.
func (x *exchange) beginDownload() {
	if c := x.client; c.stream != nil && c.pacer != nil && (x.resp.Body().Kind == http1.Length || !x.isEventStream()) {
		c.pacer.BeginDownload(c.conn)
	}
}

// leavePacer lets the next stream of the connection start.
func (c *client) leavePacer() {
	if c.stream != nil && c.pacer != nil {
		c.pacer.Leave(c.conn)
		c.pacer = nil
	}
}

// awaitRoom waits, without a buffer, until an HTTP/2 client takes more of a body with a length. Other bodies
// are read on, since their end needs no room.
func (x *exchange) awaitRoom() error {
	st := x.client.stream
	if st == nil || x.resp.Body().Kind != http1.Length || st.Writable() {
		return nil
	}
	x.up.conn.ReleaseBuffer()
	if len(x.out) == 0 && x.server.budget.IsShort() {
		x.out = nil
	}
	if err := st.AwaitWritable(st.Writable); err != nil {
		return clientGone(err)
	}
	return nil
}
