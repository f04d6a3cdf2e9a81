package proxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// errHeadUnfinished means that the rest of a head is slow to arrive. The exchange is
// released meanwhile; the next one parses the head from its start.
var errHeadUnfinished = errors.New("the request head is incomplete")

// errHTTP2 means that the client speaks HTTP/2 with prior knowledge (RFC 9113, 3.3).
var errHTTP2 = errors.New("the client speaks HTTP/2")

// partialHeadWait limits how long an exchange, which holds far more memory than a head,
// waits for the rest of one.
const partialHeadWait = 100 * time.Millisecond

// readHead reads and parses the head of the request.
func (r *Request) readHead() error {
	limits := &r.settings.Limits
	deadline := r.client.headDeadline()
	r.prepareParser()
	for {
		done, err := r.req.Parse(r.conn.Bytes(), r.client.headLimits(limits))
		if err != nil {
			return r.rejectHead(withLimit(err, limits.head(), "limits."))
		}
		if done {
			r.summary.Received += int64(r.req.Size)
			r.client.headDue = 0
			r.head, r.headBuf = r.conn.Detach(r.req.Size)
			if err := r.repairHead(); err != nil {
				return r.rejectHead(err)
			}
			return r.checkHead()
		}
		left := deadline - r.server.loop.Now()
		if left <= 0 { // although bytes keep arriving
			return r.endIncompleteHead(stream.ErrTimeout)
		}
		r.conn.SetReadLimit(min(left, partialHeadWait))
		if err := r.conn.Fill(stream.SmallBuffer, nil); err != nil {
			return r.endIncompleteHead(err)
		}
	}
}

// prepareParser tells the parser what this client may send. Only the whole head shows whether a request
// over HTTP/2 is a gRPC call, so repairHead refuses the encoded slashes of others.
func (r *Request) prepareParser() {
	r.req.AcceptConnect, r.req.AcceptEncodedSlash = r.acceptsConnect(), r.client.stream != nil
}

// repairHead percent-encodes the raw UTF-8 or Latin-1 that some clients send in a target, and
// removes from Host the zone of an IPv6 address, or the encoded slashes of a gRPC target, so that scripts,
// logs and backends get valid ones. It also applies Settings.RemovePeer. Only such requests allocate.
func (r *Request) repairHead() error {
	if r.settings.RemovePeer {
		if err := r.removePeerFields(); err != nil {
			return err
		}
	}
	if !r.req.NeedsRepair {
		return nil
	}
	if r.req.EncodedSlash && !r.isGRPC() {
		return http1.ErrHost
	}
	return r.parseAgain(r.req.AppendRepaired(nil, r.head))
}

// parseAgain replaces the head by a changed copy.
func (r *Request) parseAgain(head []byte) error {
	r.req.Reset()
	r.prepareParser()
	limits := r.client.headLimits(&r.settings.Limits)
	limits.Head = len(head)
	_, err := r.req.Parse(head, limits)
	r.head = head
	return err
}

// endIncompleteHead returns the error for a head whose rest did not arrive.
func (r *Request) endIncompleteHead(err error) error {
	none := onlyEmptyLines(r.conn.Bytes())
	late := err == stream.ErrTimeout //nolint:errorlint // never wrapped
	switch {
	case late && r.server.loop.Now() < r.client.headDue:
		return errHeadUnfinished
	case none && (late || errors.Is(err, io.EOF)):
		return errNoRequest
	}
	r.forgetHead()
	if late {
		return requestTooSlow(r.settings.Limits.HeadTimeout, "limits.head_timeout")
	}
	return clientGone(err)
}

// onlyEmptyLines reports whether no request has begun in the input. Some clients send empty lines after
// a request (RFC 9112, 2.2).
func onlyEmptyLines(input []byte) bool { return len(bytes.TrimLeft(input, "\r\n")) == 0 }

// forgetHead discards a head that is incomplete or invalid. Only whether the method is
// HEAD still matters, since its response has no body.
func (r *Request) forgetHead() {
	toHead := r.req.IsHead
	r.req.Reset()
	r.req.Minor, r.req.IsHead = 1, toHead
}

// rejectHead returns the error for a head that cannot be parsed.
func (r *Request) rejectHead(err error) error {
	r.forgetHead()
	if err == http1.ErrHTTP2 && r.client.tls == nil && r.client.stream == nil { //nolint:errorlint // never wrapped
		return errHTTP2
	}
	if c := r.client; err == http1.ErrTLS && c.inside != nil && c.inside.intercept != nil && c.tls == nil && c.stream == nil { //nolint:errorlint // never wrapped
		return errIntercept
	}
	if broken, ok := errors.AsType[*http1.Error](err); ok {
		r.warnOfProtocol(broken.Protocol)
		return badRequest(broken)
	}
	return err
}

// checkHead checks a well-formed head before it is routed.
func (r *Request) checkHead() error {
	r.body.Start(r.req.Body())
	if !r.client.inMemory {
		r.body.SetLimit(r.listener.MaxBody)
	}
	r.makeID()
	err := r.checkRoute()
	r.req.Close = r.req.Close || r.client.stream != nil // it serves one exchange
	if err != nil {
		return err
	}
	if o := r.listener.Outbound; r.settings.RefuseAmbiguousPaths && (o == nil || o.RoutesByPath) && ambiguous(r.req.Path.Of(r.head)) {
		return &Fault{
			Status: 400, Type: "http_request_denied",
			Detail: "two servers could read this path differently (ambiguous_paths: refuse)",
		}
	}
	if r.settings.Trace != nil {
		r.beginSpan()
	}
	return r.countHops()
}

// checkRoute checks where a request comes from and where it is going. An app may copy X-Outrider-Via from
// a request to its own calls, so that proves no loop on a forward proxy.
func (r *Request) checkRoute() error {
	if o := r.listener.Outbound; o != nil {
		return r.checkOutbound(o)
	}
	if r.listener.Call || r.listener.Service != nil {
		return r.countSidecars()
	}
	return r.countPasses()
}

// hops holds the Max-Forwards of an OPTIONS request (RFC 9110, 7.6.2). For other
// methods the field has no meaning.
type hops struct {
	counted bool
	left    uint64
}

// countHops parses Max-Forwards.
func (r *Request) countHops() error {
	v, limited := r.req.Lookup(r.head, http1.MaxForwards)
	if !limited || string(r.req.Method.Of(r.head)) != http.MethodOptions {
		return nil
	}
	left, err := strconv.ParseUint(string(v), 10, 63)
	if err != nil || v[0] == '+' {
		return &Fault{
			Status: http.StatusBadRequest, Type: "http_request_error",
			Detail: "Max-Forwards is not a number (RFC 9110, 7.6.2)",
		}
	}
	r.hops = hops{counted: true, left: left}
	return nil
}

// isLastHop reports whether Max-Forwards is 0, so that we have to respond ourselves.
func (r *Request) isLastHop() bool { return r.hops.counted && r.hops.left == 0 }

// respondToOptions returns the response to an OPTIONS request for the proxy itself.
func respondToOptions() *Respond {
	return &Respond{Status: http.StatusOK, Header: [][2]string{{"Allow", allowedMethods}}}
}
