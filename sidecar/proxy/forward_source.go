package proxy

import (
	"errors"
	"net/http"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/compress"
)

// A source answers one request in place of a backend: a folder, a cassette or a kept response. It carries the
// response as HTTP/1.1 on a connection in memory, so the later steps treat it as a backend's. Only this file and
// the sources' own know which one answers. Only the task of the exchange calls these methods.
type source interface {
	stream.Carrier

	// open makes the source's response that of the current attempt, by receiveFrom, and notes it in the summary.
	open(x *forwarding) error

	// describe returns what the head of a response with this status does not say.
	describe(status int) description

	// cachedGzip returns the compressed body, which the caller has to release; nil if the cache does not have it.
	cachedGzip(s *Server) *compress.Result

	// sendRest sends more of the body straight to the client. It reports false if the source cannot do that.
	sendRest(x *exchange) (bool, error)

	// fault returns the fault of a body that cannot be read to its end.
	fault(x *forwarding, err error) *Fault
}

// description holds what a source knows of its response beyond the head. It is zero for a backend's response.
type description struct {
	whole       compress.Whole // whole is the representation for which a 304 stands, if that is known.
	allFields   bool           // A 304 has all fields of the response that a cache has stored.
	provisional bool           // The response may soon be outdated.
}

// chooseSource returns the source that answers the prepared request; nil if a backend has to.
func (x *forwarding) chooseSource() source {
	switch found := x.found; {
	case x.policy.Folder != nil:
		return &folderSource{dir: x.policy.Folder.Dir}
	case found != nil:
		x.found = nil
		return found
	case x.decision.Kept != nil:
		return new(keptSource)
	}
	return nil
}

// bypassesCluster reports whether the decision brings its own source, so that the request does not count for its cluster.
func (d *Decision) bypassesCluster() bool { return d.Kept != nil }

// staysLocal reports whether the cluster never stands for a backend, not even for a recorded one.
func (x *routed) staysLocal() bool { return x.policy.Folder != nil }

// receiveFrom reads the response head from s, as if a backend had sent it. c is the connection that s embeds.
func (x *forwarding) receiveFrom(s source, c *sourceConn) error {
	c.Init(s, nil)
	c.OpenInMemory(x.server.loop)
	x.up, x.requestSent = upstream{conn: &c.Conn}, x.body.Done()
	x.reach(summary.Waiting)
	if _, err := x.awaitHead(); err != nil {
		x.dropUpstream()
		return err
	}
	x.up.source = s
	return nil
}

// describeResponse returns what the source of the response knows of it.
func (x *forwarding) describeResponse() description {
	if x.up.source == nil {
		return description{}
	}
	return x.up.source.describe(x.resp.Status)
}

// limitCaching marks the responses that the sidecar gives in place of a backend. The fields begin at start.
func (x *forwarding) limitCaching(head []byte, start int) []byte {
	switch {
	case x.decision.Kept != nil: // it lacks most of the app's fields, so no other client may get it
		return markPrivate(head, start, x.resp.Status)
	case x.describeResponse().provisional:
		return markProvisional(head, start)
	}
	return head
}

// leavesBodyUnread reports whether the response came without a backend, before the end of the request
// body. The client may never send the rest.
func (x *forwarding) leavesBodyUnread() bool { return x.up.backend == nil && !x.requestSent }

// forgetSource drops what the present decision has left of a source: one that was found but not opened, and a
// folder's part of the summary.
func (x *forwarding) forgetSource() {
	if x.found != nil {
		x.found.End()
		x.found = nil
	}
	if x.summary.Folder != "" {
		x.summary.Folder, x.summary.Note = "", ""
	}
}

// sourceConn is the connection of a source. It also has the methods of a source that knows no more than its bytes.
type sourceConn struct{ stream.Virtual }

var errNoBackendToWrite = errors.New("cannot write a request to a cassette or a folder")

// Send implements stream.Carrier.
func (*sourceConn) Send([]byte) (int, error) { return 0, errNoBackendToWrite }

// CloseWrite implements stream.Carrier.
func (*sourceConn) CloseWrite() error { return nil }

func (*sourceConn) describe(int) description            { return description{} }
func (*sourceConn) cachedGzip(*Server) *compress.Result { return nil }
func (*sourceConn) sendRest(*exchange) (bool, error)    { return false, nil }

// unsendable returns the fault of a request whose stored response cannot be sent.
func unsendable(err error) *Fault {
	return &Fault{Status: http.StatusBadGateway, Type: "proxy_internal_error", Err: err, Detail: err.Error()}
}
