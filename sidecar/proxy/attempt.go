package proxy

import (
	"errors"
	"io"
	"net/http"
	"time"

	"outrider/sidecar/cause"
	"outrider/sidecar/cluster"
	"outrider/sidecar/http1"
	"outrider/sidecar/http2"
	"outrider/sidecar/proxy/internal/replay"
	"outrider/sidecar/stream"
	"outrider/sidecar/summary"
)

// maxInterim limits the 1xx responses before the final one.
const maxInterim = 1000

// upstream is the connection of the current attempt.
type upstream struct {
	conn        *stream.Conn
	backend     *cluster.Backend
	pool        *pool
	stream      *http2.Stream   // set if conn is an HTTP/2 stream
	session     session         // the connection that carries it
	pending     *pendingSession // that this attempt connects for other requests, too; may be nil
	proxyHeader string          // PROXY protocol header sent first on the connection; empty if none
	generation  uint32          // see pool
	opaque      bool            // it is for a tunnel, and carries no HTTP of ours
	reused      bool
	dedicated   bool // only this client connection may use it
	responded   bool // the response has started
	reusable    bool // nothing of the exchange is left on its session
	delivered   bool // the backend has acknowledged the request
	completed   bool // the exchange has run to its end, so the backend is to get all that was written

	framingInDoubt bool // another parser could find another end of the response
	headWait       headWait
}

// forwarding is a routed request on its way to a backend: the attempts so far, and the connection
// and the response head of the current one.
type forwarding struct {
	routed

	tried        cluster.Tried
	triedBefore  []*cluster.Backend // for an earlier decision, or before the request waited for a backend
	isCopy       bool               // see Mirror; it does not wait for a backend
	staleBackend *cluster.Backend   // its pooled connection had ended; it may be tried again on a new one
	retries      int                // earlier attempts that count for the limit of the policy
	resends      int                // earlier attempts that do not, see resend
	rejected     bool               // a backend has not accepted the request over HTTP/2
	heldSince    time.Duration      // when the request began to wait for a backend, on the server's clock
	dispatched   bool               // an attempt, for any decision, has begun to send the request
	cutOff       bool               // a backend had got the request, and failed
	sawRestart   bool               // after that, the request has waited for the app to start again
	holdEnd      time.Duration      // when it stops waiting ahead of its limit, see holdLeft; 0 if it does not
	holdPause    time.Duration      // until it looks for a backend again; 0 if it never had to wait
	searched     bool               // see awaitRecovery
	up           upstream
	replay       replay.Buffer // the request as the backend gets it; owned by the upload while that runs
	placeholder  error         // set if the request carries a placeholder from a cassette, and a decision may follow
	requestSent  bool          // the whole request was written to the backend; owned by the upload while that runs
	waitEnded    func(bool)    // see Settings.OnWait; nil unless a wait is reported
	upload       upload
	session      stickySession
	tape         tape // empty if the cluster has no cassette

	resp         http1.Response
	out          []byte // bytes to write to the client next
	sentContinue bool   // the client was sent a 100 Continue
}

func (x *forwarding) reset() {
	x.replay.Reset()
	x.routed.reset()
	x.tried.Reset()
	x.triedBefore, x.isCopy = nil, false
	x.upload.reset()
	x.resp.Reset()
	x.out = keep(x.out)
	x.up, x.staleBackend, x.retries, x.session, x.tape = upstream{}, nil, 0, stickySession{}, tape{}
	x.requestSent, x.sentContinue, x.placeholder = false, false, nil
	x.heldSince, x.holdEnd, x.holdPause = 0, 0, 0
	x.cutOff, x.sawRestart, x.searched = false, false, false
	x.resends, x.rejected, x.dispatched = 0, false, false
}

// forward sends the request to a backend and reads the response head. After a failure it
// tries other backends, as far as the policy allows.
func (x *forwarding) forward() error {
	if x.replay.Len() == 0 {
		x.reach(summary.Connecting)
	}
	c := x.decision.Cluster
	x.policy = c.Policy()
	if x.listener.Caller == c {
		if err := x.beginSelfCall(c); err != nil {
			return err
		}
	}
	if x.listener.App == c {
		x.client.noteAppRequest()
	}
	x.startTimeout()
	if x.span != nil {
		x.editTrace()
	}
	if x.req.Upgrade {
		x.upgrade = x.forwardedUpgrade()
	}
	if c := x.policy.Cassette; c != nil {
		if err := x.consultCassette(c); err != nil {
			return err
		}
	}
	x.replay.SetHead(x.appendHead)
	if x.early.content != nil || x.early.end != nil {
		x.adoptEarly()
	}
	if err := x.takeBuffered(); err != nil {
		return err
	}
	if x.tape.found != nil {
		return x.play()
	}
	if x.policy.Protocol == cluster.HTTP1 && x.isGRPC() {
		return grpcOverHTTP1(c.Name())
	}
	b := x.firstBackend(c)
	if b == nil {
		return x.playFallback(noBackendFault(c, &x.tried))
	}
	if x.settings.ServerTiming {
		x.steps.picked = x.server.clock()
	}
	for fresh := false; ; {
		x.tried.Add(b)
		f, err := x.attempt(b, fresh)
		b = x.up.backend
		if f.reason == noFailure {
			return nil
		}
		if b, fresh, err = x.afterFailure(b, f, err); b != nil {
			continue
		}
		if f.unreachable() {
			return x.playFallback(err)
		}
		return err
	}
}

// appendHead appends the request head as a backend gets it to the empty dst.
func (x *forwarding) appendHead(dst []byte) []byte {
	if dst = x.appendRequestHead(dst); x.policy.Session.Exists() {
		return x.untagSession(dst)
	}
	return dst
}

// startTimeout sets the deadline of the request: the timeout that the router chose, or the
// one that a gRPC client announces if that is shorter.
func (x *routed) startTimeout() {
	x.timeout = x.decision.Timeout
	if x.isGRPC() {
		announced, ok := parseGRPCTimeout(string(x.otherField("grpc-timeout")))
		if ok && (x.timeout == 0 || announced < x.timeout) {
			x.timeout = announced
		}
	}
	if x.timeout > 0 {
		x.deadline = x.server.clock() + x.timeout
	}
}

// firstBackend reserves a place for the first attempt, and waits for one as far as that is allowed;
// nil if there is none.
func (x *forwarding) firstBackend(c *cluster.Cluster) *cluster.Backend {
	if b := x.pick(c); b != nil {
		return b
	}
	if b := x.awaitRecovery(c); b != nil {
		return b
	}
	return x.hold(c)
}

// pick reserves a place on a backend that was not tried yet; nil if there is none.
func (x *forwarding) pick(c *cluster.Cluster) *cluster.Backend {
	if x.client.dedicated != nil {
		if b := x.client.dedicatedBackend(c, &x.tried); b != nil {
			return b
		}
	}
	if x.session.exists && x.tried.Len() == 0 {
		if b, known := c.PickTagged(x.session.tag, &x.tried); known {
			return b
		}
	}
	if x.isKeyed() {
		if key, found := x.balanceKey(); found {
			return c.PickKeyed(key, &x.tried)
		}
	}
	b := c.Pick(&x.tried)
	if b != nil && !x.repeatable() && x.server.pools.get(b).stopping(x.server.loop.Now()) {
		return x.avoidStopping(c, b)
	}
	return b
}

// avoidStopping returns another backend than b, which seems to be stopping, if there is one:
// a request that cannot be repeated would be lost there. The operating system still accepts
// connections for a server that does not any more.
func (x *forwarding) avoidStopping(c *cluster.Cluster, b *cluster.Backend) *cluster.Backend {
	tried := x.tried
	tried.Add(b)
	other := c.Pick(&tried)
	switch {
	case other == nil:
		return b
	case x.server.pools.get(other).stopping(x.server.loop.Now()):
		other.Release(false)
		return b
	}
	b.Release(false)
	return other
}

// noBackendFault returns the fault for a cluster without a backend for the request.
func noBackendFault(c *cluster.Cluster, tried *cluster.Tried) *Fault {
	if tried.Full() {
		return backendsFull(c.Name(), c.Policy())
	}
	if p := c.Pause(); p != nil {
		return pausedCluster(c.Name(), p.Reason)
	}
	if c.Policy().Sidecars {
		return noReplica(c)
	}
	return noBackend(c.Name(), c.Total())
}

// attempt sends the request to b and reads the response head. The caller has reserved a
// place on b. With fresh, no pooled connection is used.
func (x *forwarding) attempt(b *cluster.Backend, fresh bool) (failure, error) {
	x.summary.Phase = summary.Connecting
	x.beginAttempt(b)
	err := x.connect(b, fresh)
	b = x.up.backend // another one if it has accepted the connection first
	if err != nil {
		b.Release(false)
		if err == stream.ErrLost { //nolint:errorlint // never wrapped
			return failure{reason: clientFailed}, clientGone(err)
		}
		if f := (failure{reason: connectFailure, unprocessed: true, replayable: true, mayResend: true}); refusedStream(err) && x.mayResend(f) {
			return f, connectFailed(b, err)
		}
		return x.connectError(b, err)
	}
	x.up.dedicated = x.up.dedicated || authenticatesConnection(&x.req.Head, x.head, "authorization")
	x.reach(summary.Waiting)
	x.up.conn.SetWriteLimit(x.capTimeout(x.policy.StreamIdle) + x.decision.Inject.longestDelay())
	x.expectDeadline()
	x.dispatched = true
	x.sendRequest()
	received, err := x.awaitHead()
	x.endWait(err == nil && x.resp.Status < http.StatusInternalServerError)
	if err == nil {
		x.tape.reached = true
		x.recordStatus(b)
		x.up.dedicated = x.up.dedicated || authenticatesConnection(&x.resp.Head, x.responseHead(), "www-authenticate")
		if x.policy.RetryUnavailable && x.isUnavailable() {
			return x.unavailableFailure(), errUnavailable
		}
		x.forgetBody()
		return failure{}, nil
	}
	if !x.up.delivered {
		x.checkDelivery() // also if the client has given up
	}
	guessed := x.guessedHTTP2(x.up.session.Session)
	x.up.reusable = refusedStream(err)
	x.dropUpstream()
	failed := failure{
		phase:       awaitingResponse + phase(min(received, 1)),
		reused:      x.up.reused,
		dedicated:   x.up.dedicated,
		idempotent:  x.req.Idempotent(x.head),
		replayable:  x.replay.Intact(),
		unprocessed: refusedStream(err),
		guessed:     guessed,
		rejected:    http2.Rejected(err),
	}
	failed.mayResend = x.mayResend(failed)
	failed.reason, err = x.classify(b, failed.phase, err)
	stale := failed.reused && failed.reason == closedEarly && received == 0
	x.tape.reached = x.tape.reached || !failed.unprocessed && !stale
	x.server.reportFailure(b, failed, err)
	if failed.reason == closedEarly && !failed.unprocessed && !failed.rejected {
		x.up.pool.noteLost(x.server.loop.Now())
		x.warnOfSilence(b, err)
	}
	return failed, err
}

// sendRequest writes x.replay, and starts the upload of what remains. A body that may have to wait
// is left to the upload as well: the backend may not read on until its response is read, and the client may leave.
func (x *forwarding) sendRequest() {
	if x.replay.Large() || x.up.stream != nil && !x.up.stream.HasRoom(len(x.replay.Body())) {
		x.requestSent = false
		x.upload.start(x.replay.Bytes())
		return
	}
	if !x.up.reused && x.up.stream == nil {
		x.awaitShortBody()
	}
	// A backend that stops reading the request may have sent a response already, so a
	// failed write is no error yet.
	written := x.up.conn.Write(x.replay.Bytes()) == nil
	x.requestSent = written && x.body.Done()
	if written && !x.body.Done() {
		x.upload.start(nil)
	}
}

// recordStatus records the status of a response: it may count as a failure, and a
// success ends the trial phase of a backend.
func (x *forwarding) recordStatus(b *cluster.Backend) {
	failed := x.policy.FailureStatuses.Has(x.resp.Status)
	x.up.responded = true
	b.ResponseStarted(!failed)
	if x.resp.Status >= http.StatusInternalServerError {
		b.Counters().ServerErrors.Add(1)
	}
	onSuccess := x.server.options.OnSuccess
	switch {
	case failed:
		x.server.reportFailure(b, failure{reason: failureStatus, phase: readingHead}, statusError(x.resp.Status))
	case b.State() == cluster.Trial && onSuccess != nil:
		onSuccess(b)
	}
}

// warnOfSilence logs that a backend may not speak HTTP: a new connection has ended without a
// response, and the backend has never sent one.
func (x *forwarding) warnOfSilence(b *cluster.Backend, err error) {
	if !x.up.reused && x.up.session.Session == nil && b.Counters().Successes.Load() == 0 {
		x.server.warn("a backend is closing connections without responding", b, &cause.Silent{Err: err})
	}
}

// beginAttempt counts an attempt on b, and starts its span.
func (x *forwarding) beginAttempt(b *cluster.Backend) {
	b.Counters().Requests.Add(1)
	x.summary.Attempts++
	if x.span != nil {
		x.beginAttemptSpan(b)
	}
}

func (x *forwarding) connect(b *cluster.Backend, fresh bool) (err error) {
	p := x.server.pools.get(b)
	x.up = upstream{backend: b, pool: p, proxyHeader: x.client.proxyHeader(x.policy.SendProxy)}
	if x.client.dedicated != nil && !fresh {
		if c, ok := x.client.takeDedicated(b, x.policy, x.up.proxyHeader); ok {
			x.up.conn, x.up.reused, x.up.dedicated = c.conn, true, true
			return nil
		}
	}
	switch t := x.transportTo(&p.protocols); {
	case fresh:
	case !t.mayBeHTTP2(), x.policy.Protocol == cluster.Negotiated && p.protocols.lacksHTTP2.Load():
		if c, ok := p.take(x.conn, x.policy, x.up.proxyHeader, !x.repeatable()); ok {
			x.up.conn, x.up.generation, x.up.reused = c.conn, c.generation, true
			return nil
		}
	case t == sharedSession:
		return x.connectShared(b)
	case p.sessions.takeIdle(x):
		return nil
	}
	return x.dial(b)
}

// repeatable reports whether the request can be sent again if it is lost.
func (r *Request) repeatable() bool { return r.req.Idempotent(r.head) && r.body.Done() }

// connectError returns the failure of an attempt that got no connection, and reports it.
func (x *routed) connectError(b *cluster.Backend, err error) (failure, error) {
	if fault, ok := errors.AsType[*Fault](err); ok { // of cluster.Remote.Connect
		return failure{reason: connectFailure, phase: connecting}, fault
	}
	failed := failure{reason: connectReason(err), phase: connecting, guessed: errors.As(err, new(guessError))}
	switch {
	case failed.guessed && errors.Is(err, http2.ErrHTTP1):
		return failure{reason: otherProtocol, phase: awaitingResponse, guessed: true}, grpcOverHTTP1(b.ClusterName())
	case failed.reason == connectTimeout && x.timedOut():
		return failure{reason: requestTimeout, phase: connecting}, requestDeadlineExceeded(x.timeout)
	case failed.reason == localError && !isHandshake(err):
		x.server.warn("cannot connect to a backend because of a local problem", b, err)
	case failed.reason == localError, failed.reason == handshakeFailed:
		x.server.warn("the TLS handshake with a backend failed", b, err)
	}
	x.server.reportFailure(b, failed, err)
	return failed, connectFailed(b, err)
}

// timedOut reports whether the request's own timeout has expired.
func (x *routed) timedOut() bool { return x.deadline > 0 && x.server.clock() >= x.deadline }

// capTimeout returns limit, or the rest of the request's own timeout if that is shorter.
func (x *routed) capTimeout(limit time.Duration) time.Duration {
	if x.deadline == 0 {
		return limit
	}
	return max(min(limit, x.deadline-x.server.clock()), time.Millisecond)
}

// dropUpstream ends an attempt: it stops the upload and closes the connection.
func (x *forwarding) dropUpstream() {
	if x.up.conn == nil {
		return
	}
	x.upload.stop()
	if x.up.backend != nil {
		x.up.backend.Release(x.up.responded)
	}
	x.up.close(x.server)
}

var (
	errTooManyInterim     = errors.New("more than 1,000 interim responses")
	errUnrequestedUpgrade = errors.New("101 for a protocol that was not requested")
	errEarlyUpgrade       = errors.New("101 before the end of the request body")
)

// waitingClient returns the connection whose loss makes the response useless.
func (r *Request) waitingClient() *stream.Conn {
	if r.client.waits != nil {
		return r.client.waits
	}
	return r.conn
}

// classify returns the reason of a failed wait for a response head, and the fault for the
// client.
func (x *routed) classify(b *cluster.Backend, p phase, err error) (reason, error) {
	var (
		fault  *Fault
		broken *http1.Error
		rules  *http2.ProtocolError
	)
	switch {
	case errors.As(err, &fault):
		return clientFailed, fault
	case x.policy.Protocol == cluster.ByRequest && errors.Is(err, http2.ErrHTTP1):
		return otherProtocol, grpcOverHTTP1(b.ClusterName())
	case errors.As(err, &broken), errors.As(err, &rules), errors.Is(err, errTooManyInterim), errors.Is(err, errUnrequestedUpgrade),
		errors.Is(err, errEarlyUpgrade):
		x.server.warn("a backend sent an invalid HTTP response", b, err)
		return malformed, badResponse(b, err)
	case x.timedOut(): // also if the backend has ended the request for the same reason
		return requestTimeout, requestDeadlineExceeded(x.timeout)
	case cause.Timeout(err) && x.maySendLater():
		return requestTimeout, callIdle(x.policy.StreamIdle)
	case cause.Timeout(err):
		return responseTimeout, noResponseInTime(b, &timeoutError{x.responseLimit(), "timeouts.response", err})
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	t := closedEarly
	if p == readingHead {
		t = truncated
	}
	if isLocal(err) {
		t = localError
	}
	if cause.Mismatch(err) != "" {
		x.server.warn("the TLS handshake with a backend failed", b, err)
	}
	if errors.Is(err, errUndeliverable) {
		return t, notDelivered(b, err)
	}
	return t, responseCut(b, err)
}

// bodyTruncated returns the fault of a response body that ended too early, and reports the
// failure.
func (x *forwarding) bodyTruncated(err error) *Fault {
	if x.timedOut() && x.isGRPC() && http2.ResetCode(err) == "CANCEL" { // the backend enforces grpc-timeout
		return requestDeadlineExceeded(x.timeout)
	}
	b := x.up.backend
	f := failure{reason: truncated, phase: sendingBody}
	switch {
	case isLocal(err):
		f.reason = localError
	case cause.Timeout(err):
		f.reason = idleTimeout
	default:
		b.Counters().Failures.Add(1)
		b.Counters().Successes.Add(-1) // the head had counted as one
	}
	x.server.reportFailure(b, f, err)
	if err == stream.ErrTimeout { //nolint:errorlint // never wrapped
		return responseStalled(b, &timeoutError{x.policy.StreamIdle, "timeouts.stream_idle", err})
	}
	return responseCut(b, err)
}

// isKeyed reports whether a key of the request selects its backend; see balanceKey.
func (x *routed) isKeyed() bool { return x.decision.HashKey != "" || x.policy.Balance == cluster.Hash }
