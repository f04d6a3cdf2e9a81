package proxy

import (
	"errors"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/spool"
	"outrider/sidecar/internal/wire/stream"
)

// subrequest is a request that the sidecar itself sends, on behalf of a client. It is an exchange
// like others, so that the cluster's balancer, connections, timeouts and health apply. Its own client
// exists only in memory: it has sent everything, and takes the response.
type subrequest struct {
	stream.Virtual
	client client
	id     [requestIDSize]byte // id applies unless the head contains one.
	unsent [2][]byte           // unsent holds the head and the body, as HTTP/1.1.
	file   *spool.File         // file holds the body instead, if that is on disk.

	response []byte // response holds the response as HTTP/1.1, unless discards is set.
	discards bool
	whole    bool          // A backend has sent the response, up to its end.
	harmless bool          // The request is safe to repeat, or no backend has seen it.
	taken    int64         // taken counts the bytes of the response so far.
	most     int64         // The client takes at most this many bytes.
	until    time.Duration // The client gives up at this time, on the server's clock.
	callEnd  callEnd       // callEnd is set for a copy of a gRPC call that has got a response.

	// onResponse is called when the head of a response has been read, unless it is nil.
	onResponse func(*exchange)

	claim  *budget.Claim // claim takes the memory for a large response, unless discards is set.
	noRoom bool          // The response was given up for lack of memory.
}

// errTakesNoMore ends a response that is too long for a subrequest.
var errTakesNoMore = errors.New("the response is too long, or takes too long")

// newSubrequest returns a request for the client of another one.
func (r *Request) newSubrequest(head, body []byte) *subrequest {
	return r.client.newSubrequest(r.id, head, body)
}

func (c *client) newSubrequest(id [requestIDSize]byte, head, body []byte) *subrequest {
	sub := &subrequest{id: id, unsent: [2][]byte{head, body}, client: c.detached()}
	sub.client.conn = &sub.Conn
	sub.Init(sub, &sub.client)
	sub.OpenInMemory(c.server.loop)
	return sub
}

// detached returns a client in memory that has the address and the identity of c, but no connection.
func (c *client) detached() client {
	return client{
		server: c.server, listener: c.listener, addr: c.addr, ip: c.ip, local: c.local, proxyInfo: c.proxyInfo, tls: c.tls, peer: c.peer,
		settings: c.settings, trusted: c.trusted, inMemory: true,
	}
}

// send sends the request to the cluster of a decision. It returns the status of the response, or why
// there is none. No log, metric or span of the clients' requests includes it. copyOf are the backends
// that have got the request already, if this is a copy.
func (sub *subrequest) send(d *Decision, copyOf []*cluster.Backend) (status int, err error) {
	s := sub.client.server
	x := s.begin(&sub.client)
	defer func() {
		s.active.Add(-1)
		sub.client.closeDedicated()
		sub.Close()
	}()
	x.settings = s.silent.Load()
	x.replay.SetFile(sub.file)
	if err := s.contained(func() error { x.runSubrequest(sub, d, copyOf); return nil }); err != nil {
		x.dropUpstream()
		return 0, err // the exchange is in an unknown state, and is not reused
	}
	sub.whole, sub.harmless = x.up.responded && x.summary.Err == nil, !x.dispatched || x.req.Idempotent(x.head)
	if status, err = x.resp.Status, x.summary.Err; x.up.responded && !errors.Is(err, stream.ErrStopped) {
		err = nil
	}
	if err == nil && x.isCall() {
		sub.noteCallEnd(x)
	}
	x.release()
	return status, err
}

// noteCallEnd keeps the end of a copied gRPC call. A stream that was quiet until sub.until has not failed by then.
func (sub *subrequest) noteCallEnd(x *exchange) {
	sub.callEnd = x.callEnd(x.summary.Err)
	if x.summary.Err != nil && x.server.clock() >= sub.until {
		sub.callEnd = cancelledCall()
	}
}

// runSubrequest is run for a request whose decision is made.
func (x *exchange) runSubrequest(sub *subrequest, d *Decision, copyOf []*cluster.Backend) {
	err := x.readHead()
	if err == nil {
		x.id, x.decision, x.copyOf = sub.id, *d, copyOf
		x.req.ExpectContinue = false // the whole body is there
		x.req.Upgrade = false        // no client could use a tunnel
		if file := x.replay.File(); file != nil {
			x.req.SetLength(file.Size())
			x.body.Start(http1.Framing{})
		}
		err = x.forward()
	}
	if err == nil && sub.onResponse != nil {
		sub.onResponse(x)
	}
	x.answer(err)
}

// Receive implements stream.Carrier.
func (sub *subrequest) Receive(p []byte) (int, error) {
	for i := range sub.unsent {
		if n := copy(p, sub.unsent[i]); n > 0 {
			sub.unsent[i] = sub.unsent[i][n:]
			return n, nil
		}
	}
	return 0, nil
}

// Send implements stream.Carrier.
func (sub *subrequest) Send(p []byte) (int, error) {
	if sub.taken += int64(len(p)); sub.taken > sub.most || sub.client.server.clock() > sub.until {
		return 0, errTakesNoMore
	}
	if !sub.discards {
		sub.response = append(sub.response, p...)
	}
	return len(p), nil
}

// CloseWrite implements stream.Carrier.
func (*subrequest) CloseWrite() error { return nil }

// End implements stream.Carrier.
func (*subrequest) End() {}
