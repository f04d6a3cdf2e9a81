package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/http2"
	"outrider/sidecar/proxy/internal/dispatch"
)

// Fault describes why a request got no response from a backend.
type Fault struct {
	Status int         // HTTP status for the client; 0 if the client is gone
	Type   string      // proxy error type (RFC 9209, 2.3)
	Detail string      // explanation for the client; never contains a secret
	Err    error       // cause, for the log only
	Header [][2]string // further fields of the response; Content-Type and Date replace the proxy's own
	Body   *string     // replaces the text that the proxy makes of Detail, except for gRPC; may be nil
	// RetryAfter adds "Retry-After: 1" to the response.
	RetryAfter bool
	// CloseClient closes the client connection: where its next request begins is unknown,
	// the client is gone, or it should try another replica.
	CloseClient bool
	// ResetClient resets the client connection instead of closing it.
	ResetClient bool
	// DeadlineExceeded tells gRPC clients that the time for the request is over; other
	// timeouts are UNAVAILABLE for them.
	DeadlineExceeded bool
}

// Error returns the detail, and what the cause adds to it.
func (f *Fault) Error() string {
	err := f.Err
	if timeout, ok := err.(*timeoutError); ok && strings.Contains(f.Detail, timeout.Cause()) { //nolint:errorlint // a wrapper has words of its own
		err = timeout.err
	}
	if err == nil || strings.Contains(f.Detail, err.Error()) {
		return f.Detail
	}
	return fmt.Sprintf("%s: %v", f.Detail, err)
}

func (f *Fault) Unwrap() error { return f.Err }

// clientGone returns the fault of a client that has disconnected.
func clientGone(err error) *Fault {
	return &Fault{Type: "connection_terminated", Detail: "the client is gone", Err: err, CloseClient: true}
}

// isClientGone reports whether clientGone has made the fault.
func (f *Fault) isClientGone() bool { return f.Type == "connection_terminated" && f.Status == 0 }

// streamReset returns the fault of an HTTP/2 stream that the proxy has reset for lack of memory.
func streamReset(err error) *Fault {
	return &Fault{
		Type: "proxy_internal_response", Err: err, CloseClient: true,
		Detail: "the sidecar has reset the stream, because it had no memory for its data (limits.buffers)",
	}
}

// badRequest returns the fault of a malformed request.
func badRequest(err *http1.Error) *Fault {
	return &Fault{Status: err.Status, Type: "http_request_error", Detail: err.Reason, CloseClient: true}
}

// requestTooSlow returns the fault of a client that stopped sending its request. key names the
// limit in the configuration.
func requestTooSlow(limit time.Duration, key string) *Fault {
	return &Fault{
		Status: http.StatusRequestTimeout, Type: "http_request_error", CloseClient: true,
		Detail: fmt.Sprintf("the request did not arrive in time: timeout after %v (%s)", limit, key),
	}
}

func loopDetected(via string) *Fault {
	return &Fault{
		Status: http.StatusLoopDetected, Type: "proxy_loop_detected",
		Detail: "this request has already passed through " + via + ": a cluster leads back to this sidecar, or an app has copied the header X-Outrider-Via into its call",
	}
}

func noBackend(name string, total int) *Fault {
	return &Fault{
		Status: http.StatusServiceUnavailable, Type: "destination_unavailable", RetryAfter: true,
		Detail: fmt.Sprintf("cluster %s has no usable backend (0 of %d)", name, total),
	}
}

// pausedCluster returns the fault for a cluster whose backends do not run on purpose.
func pausedCluster(name, reason string) *Fault {
	return &Fault{
		Status: http.StatusServiceUnavailable, Type: "destination_unavailable", RetryAfter: true,
		Detail: fmt.Sprintf("cluster %s: %s", name, reason),
	}
}

func backendsFull(name string, p *cluster.Policy) *Fault {
	limits := "1 in its trial phase"
	if p.MaxWaiting > 0 {
		limits = fmt.Sprintf("max_waiting: %d, or %s", p.MaxWaiting, limits)
	}
	if p.MaxInFlight > 0 {
		limits = fmt.Sprintf("max_in_flight: %d, or %s", p.MaxInFlight, limits)
	}
	return &Fault{
		Status: http.StatusServiceUnavailable, Type: "connection_limit_reached", RetryAfter: true,
		Detail: fmt.Sprintf("every backend of cluster %s is at its limit of concurrent requests (%s)", name, limits),
	}
}

// nameForClient names a backend without its address, unless the client has chosen that itself.
func nameForClient(b *cluster.Backend) string {
	if remote := b.Remote(); remote != nil && remote.Transparent {
		return remote.Host
	}
	return "a backend of cluster " + b.ClusterName()
}

func connectFailed(b *cluster.Backend, err error) *Fault {
	return &Fault{
		Status: statusFor(connectReason(err)), Type: connectErrorType(err), Err: err,
		Detail: fmt.Sprintf("no connection to %s: %s", nameForClient(b), cause.Of(err, 0)),
	}
}

// requestDeadlineExceeded returns the fault of a request whose own timeout has expired.
func requestDeadlineExceeded(timeout time.Duration) *Fault {
	return &Fault{
		Status: statusFor(dispatch.RequestTimeout), Type: "http_response_timeout", DeadlineExceeded: true,
		Detail: fmt.Sprintf("no response within %v, the timeout of this request", timeout),
	}
}

// callIdle returns the fault of a gRPC call in which neither side has sent anything.
func callIdle(limit time.Duration) *Fault {
	return &Fault{
		Status: statusFor(dispatch.RequestTimeout), Type: "http_response_timeout",
		Detail: fmt.Sprintf("neither side of the call has sent anything for %v (stream_idle)", limit),
	}
}

func noResponseInTime(b *cluster.Backend, err error) *Fault {
	return &Fault{
		Status: statusFor(dispatch.ResponseTimeout), Type: "http_response_timeout", Err: err,
		Detail: fmt.Sprintf("%s did not respond: %s", nameForClient(b), cause.Of(err, 0)),
	}
}

func notDelivered(b *cluster.Backend, err error) *Fault {
	return &Fault{
		Status: statusFor(dispatch.ClosedEarly), Type: "connection_terminated", Err: err,
		Detail: fmt.Sprintf("the connection to %s is dead: the backend has stopped acknowledging data", nameForClient(b)),
	}
}

func responseCut(b *cluster.Backend, err error) *Fault {
	if errors.Is(err, syscall.ENOMEM) {
		return &Fault{
			Status: statusFor(dispatch.LocalError), Type: "http_response_incomplete", Err: err,
			Detail: fmt.Sprintf("the sidecar had no memory for the response of %s (limits.buffers)", nameForClient(b)),
		}
	}
	if errors.Is(err, http2.ErrSilent) {
		return &Fault{
			Status: statusFor(dispatch.Truncated), Type: "connection_terminated", Err: err,
			Detail: fmt.Sprintf("the connection to %s is dead: its sidecar did not acknowledge a PING", nameForClient(b)),
		}
	}
	if broken, ok := errors.AsType[*http2.ProtocolError](err); ok {
		return badResponse(b, broken)
	}
	if code := http2.ResetCode(err); code != "" {
		return &Fault{
			Status: statusFor(dispatch.Truncated), Type: "http_response_incomplete", Err: err,
			Detail: fmt.Sprintf("%s reset the stream with %s", nameForClient(b), code),
		}
	}
	if reason := cause.Mismatch(err); reason != "" { // the backend has renegotiated
		return &Fault{
			Status: statusFor(dispatch.Truncated), Type: "tls_protocol_error", Err: err,
			Detail: fmt.Sprintf("no response from %s: %s", nameForClient(b), reason),
		}
	}
	return &Fault{
		Status: statusFor(dispatch.Truncated), Type: "http_response_incomplete", Err: err,
		Detail: fmt.Sprintf("%s closed the connection before its response was complete", nameForClient(b)),
	}
}

// responseStalled returns the fault of a response whose body does not continue.
func responseStalled(b *cluster.Backend, err error) *Fault {
	return &Fault{
		Status: statusFor(dispatch.Truncated), Type: "http_response_incomplete", Err: err,
		Detail: fmt.Sprintf("%s stalled during its response: %s", nameForClient(b), cause.Of(err, 0)),
	}
}

// badResponse returns the fault of a malformed response. The reason is one of a few fixed
// sentences and never contains bytes from the backend.
func badResponse(b *cluster.Backend, reason error) *Fault {
	return &Fault{
		Status: statusFor(dispatch.Malformed), Type: "http_protocol_error", Err: reason,
		Detail: fmt.Sprintf("%s sent an invalid response: %v", nameForClient(b), reason),
	}
}

// fail turns any error into a response or an abort for the client.
func (x *exchange) fail(err error) {
	x.finishDelivery(err)
	x.dropUpstream()
	if errors.Is(err, errNoRequest) {
		x.ending = noRequest
		return
	}
	var fault *Fault
	if !errors.As(err, &fault) {
		fault = &Fault{Status: 500, Type: "proxy_internal_error", Detail: "internal error in the proxy", Err: err, CloseClient: true}
		x.server.options.Log.WithError(err).Error("unexpected error while proxying a request")
	}
	if st := x.client.stream; st != nil && fault.isClientGone() && st.resetForMemory() {
		fault = streamReset(fault.Err)
	}
	if fault.isClientGone() && x.client.wasResetAsSlowest() {
		fault = slowestClient()
	}
	gone := x.halfClosed || x.conn.HungUp() // asked first, because a client may leave as soon as it has read the error
	x.noteFault(fault)
	x.interruptRecording(x.summary.By, fault.Detail)
	switch {
	case fault.ResetClient, x.responseStarted && x.respFrame.Kind == http1.UntilClose:
		x.ending = reset
	case fault.Status == 0:
		x.noteCancellation(fault)
		x.ending = noAnswer
	case x.responseStarted:
		x.endGRPC(fault)
		x.ending = closeNow // the client notices the missing end by the framing
	case x.handBack(fault):
	default:
		x.dismissClient(fault)
		x.respondFault(fault)
	}
	if gone {
		x.warnOfUnsent()
	}
}

// noteFault adds to the summary why the request has ended early.
func (x *exchange) noteFault(f *Fault) {
	x.summary.Err, x.summary.ErrorType, x.summary.By = f, f.Type, f.endedBy()
	x.warnOfShortage(f)
}

// respondFault sends an error response generated by the proxy.
func (x *exchange) respondFault(f *Fault) {
	persistent := !f.CloseClient && x.discardBody() && x.canKeepAlive()
	x.summary.Status, x.responseStarted, x.summary.Answered = f.Status, true, true
	if x.isGRPC() {
		x.summary.Status, x.summary.Answered = http.StatusOK, false
		x.noteOwnStatus(strconv.Itoa(f.grpcStatus()), f.Status)
	}
	x.out = x.server.appendFaultFor(x.out[:0], f, &x.forwarding, persistent)
	switch {
	case persistent:
		x.ending = keepAlive
	case errors.Is(f.Err, errEvicted), errors.Is(f.Err, errEvictedAtStop), errors.Is(f.Err, errMemoryFull): // lingering would keep what it has to give up
		x.ending = closeNow
	default:
		x.ending = lingeringClose
	}
	if x.write(x.out) != nil {
		x.ending = noAnswer
	}
}

// discardBody skips the part of the request body that has arrived, and reports whether
// that was all of it.
func (r *Request) discardBody() bool { return r.discardArrived() == nil && r.body.Done() }

// discardArrived skips the part of the request body that has arrived. It fails if that is malformed.
func (r *Request) discardArrived() error {
	for !r.body.Done() {
		_, n, err := r.nextBody()
		if err != nil || n == 0 {
			return err
		}
		r.conn.Advance(n)
		r.summary.Received += int64(n)
	}
	return nil
}

// faultResponse returns an error response for a client whose request was not read. It closes the
// connection.
func (s *Server) faultResponse(f *Fault) []byte {
	none := new(forwarding)
	none.settings, none.req.Minor = s.settings.Load(), 1
	return s.appendFaultFor(nil, f, none, false)
}

func (s *Server) appendFaultFor(dst []byte, f *Fault, x *forwarding, persistent bool) []byte {
	if x.isGRPC() {
		return s.appendGRPCFault(dst, f, x, persistent)
	}
	body := x.faultBody(f)
	dst = x.appendStatusLine(dst, f.Status, reasonPhrase(f.Status))
	start := len(dst)
	if !hasField(f.Header, "Content-Type") {
		dst = append(dst, "Content-Type: text/plain; charset=utf-8\r\n"...)
	}
	if !hasField(f.Header, "Date") {
		dst = s.appendDate(dst)
	}
	dst = append(dst, "Proxy-Status: "+x.settings.publicName()+"; error="+f.Type+"; details="...)
	dst = appendQuoted(dst, f.Detail)
	dst = append(dst, "\r\n"...)
	dst = appendFaultFields(dst, x.withID(f.fields()), x.decision.ResponseHeaders)
	dst = x.editFaultFields(dst, start, f.Status)
	dst = x.appendDebugHeaders(dst, start, f.Status)
	dst = http1.AppendFraming(dst, http1.Framing{Kind: http1.Length, Length: int64(len(body))})
	dst = append(x.appendConnection(dst, persistent), "\r\n"...)
	if x.req.IsHead {
		return dst
	}
	return append(dst, body...)
}

func (r *Request) faultBody(f *Fault) string {
	if f.Body != nil {
		return *f.Body
	}
	body := "outrider: " + strconv.Itoa(f.Status) + " " + f.Detail + "\n"
	if r.hasID() {
		body += "request id: " + r.ID() + "\n"
	}
	return body
}

// fields returns the fields that the response has because of this fault.
func (f *Fault) fields() [][2]string {
	fields := slices.Clip(f.Header)
	if f.RetryAfter {
		fields = append(fields, [2]string{"Retry-After", "1"})
	}
	if f.Status == http.StatusMethodNotAllowed && !hasField(fields, "Allow") {
		fields = append(fields, [2]string{"Allow", allowedMethods})
	}
	return fields
}

// withID adds the request id to the fields of an error response, so that a client's report leads to the
// log and to `outrider explain`.
func (r *Request) withID(fields [][2]string) [][2]string {
	if !r.hasID() || hasField(fields, "X-Request-Id") {
		return fields
	}
	return append(fields, [2]string{"X-Request-Id", r.ID()})
}

// allowedMethods lists the supported standard methods; TRACE and CONNECT are refused.
const allowedMethods = "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"

// appendQuoted appends a string of a structured field: ASCII with two escapes (RFC 9651,
// 3.3.3).
func appendQuoted(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			dst = append(dst, '\\', byte(r))
		case r < ' ' || r > '~':
			dst = append(dst, '?')
		default:
			dst = append(dst, byte(r))
		}
	}
	return append(dst, '"')
}

// warn logs a problem with a backend that health checks may not notice, at a limited rate.
func (s *Server) warn(trouble string, b *cluster.Backend, err error) {
	s.warnOfError(err, b.String(), logrus.Fields{
		"cluster": b.ClusterName(), "backend": b.String(), "reason": cause.Of(err, 0),
	}, trouble)
}

// warnOfProtocol logs that a client speaks another protocol, which is usually a
// configuration mistake, at a limited rate for each client.
func (r *Request) warnOfProtocol(protocol string) {
	if protocol == "" {
		return
	}
	c := r.client
	c.server.clientWarnings.Warn(protocol+" "+c.ip, logrus.Fields{
		"client": c.ip, "listener": r.listener.Name, "protocol": protocol,
	}, "a client speaks a protocol other than HTTP/1")
}

// connectErrorType returns the proxy error type of a failed connection (RFC 9209, 2.3).
func connectErrorType(err error) string {
	switch {
	case cause.Timeout(err):
		return "connection_timeout"
	case isHandshake(err) && strings.HasPrefix(cause.Of(err, 0), "certificate"):
		return "tls_certificate_error"
	case isHandshake(err):
		return "tls_protocol_error"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection_refused"
	case isLocal(err):
		return "proxy_internal_error"
	}
	return "destination_unavailable"
}
