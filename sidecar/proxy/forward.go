package proxy

import (
	"errors"
	"io"
	"net/http"
	"syscall"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/source/php"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/http2"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/backlog"
	"outrider/sidecar/proxy/internal/dispatch"
	"outrider/sidecar/proxy/internal/replay"
)

// maxInterim limits the 1xx responses before the final one.
const maxInterim = 1000

// upstream is the connection of the current attempt.
type upstream struct {
	conn          *stream.Conn
	backend       *cluster.Backend
	pool          *pool
	source        source          // source is set if it has answered in place of a backend.
	stream        *http2.Stream   // stream is set if conn is an HTTP/2 stream.
	session       session         // session is the connection that carries that stream.
	pending       *pendingSession // pending is set if this attempt connects for other requests too.
	proxyHeader   string          // The connection begins with this PROXY protocol header, if any.
	generation    uint32          // generation is the pool's generation to which the connection belongs.
	opaque        bool            // The connection is for a tunnel, and carries no HTTP of ours.
	reused        bool
	dedicated     bool // Only this client connection may use it.
	responded     bool // The response has started.
	hidesFailure  bool // The response stands for a missing one, although its status may be 200.
	reusable      bool // Nothing of the exchange is left on its session.
	delivered     bool // The backend has acknowledged the request.
	undeliverable int  // So many checks in a row have found that it acknowledges nothing.
	released      bool // Its slot at the backend was returned.
	completed     bool // The backend is to get all that was written, and then a clean end.

	framingInDoubt bool // Another parser could find another end of the response.
	headWait       headWait
	wasIdle        time.Duration // The connection had been in the pool for this long.
	successes      int64         // The backend had this many when the attempt began.
	connectUntil   time.Duration // A wait for a connection ends then, on the server's clock. It is 0 without one.
}

// traits are the ways in which the backend of an attempt differs from a server of HTTP, which has none.
type traits struct {
	singleUse          bool // A connection serves one request, and never waits in a pool.
	needsWholeBody     bool // It takes a part of a body for all of it, so the body is collected first, and its upload is never cut.
	translated         bool // forwarding.translator stands between the connection and HTTP/1.1.
	resetsAfterReading bool // A reset does not show that it has left the request unread.
	seesVisitor        bool // It takes the visitor's address for that of its peer.
}

// forwarding is a routed request on its way to a backend: the attempts so far, and the connection
// and the response head of the current one.
type forwarding struct {
	routed

	dispatcher  dispatch.Dispatcher // The dispatcher belongs to the present decision.
	tried       []*cluster.Backend  // Earlier decisions have tried these backends.
	failed      []*cluster.Backend  // These backends have failed the request under earlier decisions.
	copyOf      []*cluster.Backend  // If this is a mirror's copy, these backends have got the original.
	dispatched  bool                // An attempt, for any decision, has begun to send the request.
	backlogged  *backlog.Delivery   // backlogged is nil unless the request waits for the backend without its client.
	played      *budget.Claim       // played is nil unless a cassette has a large response.
	admission   admission
	waiting     waiting
	up          upstream
	replay      replay.Buffer // replay holds the request as the backend gets it. A running upload owns it.
	receivedAt  time.Duration // The last byte of the request had arrived at this time, on the server's clock.
	notLive     error         // notLive is set if a cassette keeps the request from the backends of later decisions.
	requestSent bool          // The whole request was written to the backend. A running upload owns this.
	upload      upload
	affinity    stickySession
	unedited    [][2]string     // the response head's fields, if the decision has an EditResponse
	found       source          // found is the source that prepare has found, until fetch opens it.
	program     *php.Program    // program is nil unless the backend is to run one.
	translator  *php.Translator // translator is kept for the exchange's next request.
	tape        tape            // tape is empty if the cluster has no cassette.

	resp         http1.Response
	out          []byte // These bytes are written to the client next.
	sentContinue bool   // The client was sent a 100 Continue.
}

// fetch sends the request to a backend and reads the response head, unless a source has it.
func (x *forwarding) fetch() error {
	err := x.prepare()
	x.receivedAt = x.server.clock() // unless an upload follows
	if err != nil {
		return err
	}
	if s := x.chooseSource(); s != nil {
		return s.open(x)
	}
	if x.policy.Protocol == cluster.HTTP1 && x.isGRPC() {
		return grpcOverHTTP1(x.decision.Cluster.Name())
	}
	return x.makeAttempts(false)
}

// prepare applies the decision and the policy of its cluster, and leaves the request in x.replay.
func (x *forwarding) prepare() error {
	if x.replay.Len() == 0 {
		x.reach(summary.Connecting)
	}
	c := x.decision.Cluster
	x.policy = c.Policy()
	if err := x.checkRepeatedPass(); err != nil {
		return err
	}
	if x.listener.Caller == c {
		if err := x.beginSelfCall(c); err != nil {
			return err
		}
	}
	if x.listener.App == c {
		x.client.noteAppRequest()
	}
	if err := x.body.CheckLimit(); err != nil {
		return invalidBody(err)
	}
	if x.compresses() {
		x.untagConditions()
	}
	if x.policy.PHP != nil {
		if err := x.prepareProgram(); err != nil {
			return err
		}
	}
	if x.policy.Buffer && !x.traits.needsWholeBody && !x.isGRPC() {
		if err := x.bufferBody(); err != nil {
			return err
		}
	}
	if x.span != nil {
		x.editTrace()
	}
	x.chooseUpgrade()
	if err := x.consultCassette(); err != nil {
		return err
	}
	x.startTimeout()
	x.replay.SetHead(x.appendHead)
	if x.program != nil && max(len(x.head), len(x.replay.Head())) > php.MaxHead {
		return headTooLongForPHP()
	}
	if x.early.content != nil || x.early.end != nil {
		x.adoptEarly()
	}
	return x.takeBuffered()
}

// chooseUpgrade sets the protocols that the backend is offered, if the client asks for any.
func (x *forwarding) chooseUpgrade() {
	if x.req.Upgrade {
		x.upgrade = x.forwardedUpgrade()
	}
}

// followReload takes over how the cluster's backends are addressed now. A request keeps its policy, but one that
// has waited gets the backends of a later configuration, which may expect TLS or another protocol. It fails if
// only one of the two has PHP, since other rules would then decide what the request may reach.
func (x *forwarding) followReload() error {
	now := x.decision.Cluster.Policy()
	if now == x.policy || x.req.Form == http1.HostPort { // see connectOpaque
		return nil
	}
	if (now.PHP == nil) != (x.policy.PHP == nil) {
		return phpToggled(x.decision.Cluster.Name())
	}
	p := *x.policy
	p.TLS, p.Protocol, p.SendProxy, p.Host = now.TLS, now.Protocol, now.SendProxy, now.Host
	x.policy = &p
	if !x.up.opaque {
		x.chooseUpgrade()
		x.replay.SetHead(x.appendHead)
	}
	return nil
}

// makeAttempts tries backends until one responds or the dispatcher allows no further attempt. For a
// tunnel, a connection counts as the response.
func (x *forwarding) makeAttempts(tunnel bool) error {
	x.beginDispatch()
	next := dispatch.Attempt{Backend: x.dispatcher.First()}
	if next.Backend == nil {
		return x.orGone(x.playFallback(x.noBackendFault()))
	}
	if x.settings.ServerTiming {
		x.steps.picked = x.server.clock()
	}
	for {
		f, err := x.attempt(next, tunnel)
		x.recordOutcome(f)
		if f.Reason == dispatch.NoFailure {
			return nil
		}
		resent := x.dispatcher.Resends(f)
		if next = x.nextAttempt(f); next.Backend == nil {
			return x.orGone(x.giveUp(f, err, next.Refusal))
		}
		x.beginRetry(f, err, resent)
	}
}

// appendHead appends the request head as a backend gets it to the empty dst.
func (x *forwarding) appendHead(dst []byte) []byte {
	if dst = x.appendRequestHead(dst); x.policy.Session.Exists() {
		return x.untagSession(dst)
	}
	return dst
}

// attempt connects to a backend and, unless that is for a tunnel, asks it for a response. x.up.backend is
// another one afterwards if that has accepted a connection first.
func (x *forwarding) attempt(a dispatch.Attempt, tunnel bool) (dispatch.Failure, error) {
	x.summary.Phase, x.up.opaque = summary.Connecting, tunnel
	if err := x.followReload(); err != nil {
		x.up = upstream{backend: a.Backend}
		x.up.release()
		return dispatch.Failure{Reason: dispatch.ClientFailed}, err // the backend is not to blame
	}
	x.beginAttempt(a.Backend)
	err := x.connect(a.Backend, a.Fresh)
	if noDescriptors(err) {
		err = x.retryWithDescriptor(err, func() error { return x.connect(x.up.backend, a.Fresh) })
	}
	x.up.connectUntil = 0
	if err != nil {
		x.up.release()
		failed, err := x.connectError(x.up.backend, err)
		if x.isGRPC() { // calls wait for the SETTINGS of a frozen server, whose kernel has accepted the connection
			x.reportAbandoned(x.up.backend, failed.Reason, err)
		}
		return failed, err
	}
	if tunnel {
		x.noteResponse(true)
		return dispatch.Failure{}, nil
	}
	return x.roundTrip(x.up.backend)
}

// roundTrip sends the request on the connection to b, and reads the response head.
func (x *forwarding) roundTrip(b *cluster.Backend) (dispatch.Failure, error) {
	x.up.dedicated = x.up.dedicated || authenticatesConnection(&x.req.Head, x.head, "authorization")
	x.reach(summary.Waiting)
	x.up.conn.SetWriteLimit(x.sendLimit() + x.decision.Inject.longestDelay())
	if x.traits.translated {
		x.speakFastCGI()
	}
	x.expectDeadline()
	x.dispatched = true
	x.sendRequest()
	received, err := x.awaitHead()
	x.endWait(err == nil && x.resp.Status < http.StatusInternalServerError)
	if err != nil {
		return x.endUnanswered(b, received, err)
	}
	x.tape.reached = true
	x.up.noteHTTP2()
	x.recordStatus(b)
	x.up.dedicated = x.up.dedicated || authenticatesConnection(&x.resp.Head, x.responseHead(), "www-authenticate")
	return x.judgeResponse(b)
}

// endUnanswered ends an attempt on b whose wait for the response head has failed after so many bytes. It reports the
// failure, and returns it with the fault for the client.
func (x *forwarding) endUnanswered(b *cluster.Backend, received int, err error) (dispatch.Failure, error) {
	if !x.up.delivered {
		x.checkDelivery() // also if the client has given up
	}
	x.finishDelivery(err)
	guessed := x.guessedHTTP2(x.up.session.Session, err)
	x.up.reusable = refusedStream(err)
	wasRead := x.wasRead(err)
	x.dropUpstream()
	failed := dispatch.Failure{
		Phase:       dispatch.AwaitingResponse + dispatch.Phase(min(received, 1)),
		Reused:      x.up.reused,
		Shared:      x.up.session.shared,
		Dedicated:   x.up.dedicated,
		Idempotent:  x.req.Idempotent(x.head),
		Replayable:  x.replay.Intact(),
		Unprocessed: refusedStream(err),
		Guessed:     guessed,
		Rejected:    http2.Rejected(err),
	}
	failed.Reason, err = x.classify(b, failed.Phase, err)
	failed.Dropped = wasRead && failed.Reason == dispatch.ClosedEarly
	if received == 0 {
		x.reportAbandoned(b, failed.Reason, err)
	}
	stale := failed.Reused && failed.Reason == dispatch.ClosedEarly && received == 0
	x.tape.reached = x.tape.reached || !failed.Unprocessed && !stale
	x.noteKeepAliveRace(failed, err)
	if !x.dispatcher.Resends(failed) {
		x.server.reportFailure(b, failed, err)
	}
	if failed.Reason == dispatch.ClosedEarly && !failed.Unprocessed && !failed.Rejected {
		x.up.pool.noteLost(x.server.loop.Now())
		x.warnOfSilence(b, err)
	}
	return failed, err
}

// judgeResponse returns the failure if another attempt may follow the response of b.
func (x *forwarding) judgeResponse(b *cluster.Backend) (dispatch.Failure, error) {
	switch how := x.takeHandBack(b); {
	case x.policy.RetryUnavailable && x.isUnavailable():
		return x.unavailableFailure(), errUnavailable
	case x.policy.RetryStatuses.Has(x.resp.Status):
		return x.statusFailure(dispatch.RetryStatus, how), statusError(x.resp.Status)
	case how != dispatch.NotHandedBack:
		return x.statusFailure(dispatch.AppDown, how), errAppDown
	}
	x.forgetBody()
	return dispatch.Failure{}, nil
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

// recordStatus records the status of a response from b, which may count as a failure.
func (x *forwarding) recordStatus(b *cluster.Backend) {
	reason, err := x.takeAppFailure()
	if err == nil && x.policy.FailureStatuses.Has(x.resp.Status) {
		reason, err = dispatch.FailureStatus, statusError(x.resp.Status)
	}
	x.noteResponse(err == nil && !x.takeExpiry(b))
	if err == nil {
		b.Counters().LastWait.Store(int64(x.up.headWait.elapsed(x.server.loop.Now())))
	}
	if x.resp.Status >= http.StatusInternalServerError {
		b.Counters().ServerErrors.Add(1)
	}
	if err != nil {
		x.server.reportFailure(b, dispatch.Failure{Reason: reason, Phase: dispatch.ReadingHead}, err)
	}
}

// noteResponse records that the backend has responded. A success ends its trial phase, and can end a suspicion.
func (x *forwarding) noteResponse(success bool) {
	b := x.up.backend
	x.up.responded = true
	if !x.up.released {
		b.ResponseStarted(success)
	}
	if state := b.State(); success && (state == cluster.Trial || state == cluster.Suspect) && x.server.options.OnSuccess != nil {
		x.server.options.OnSuccess(b)
	}
}

// warnOfSilence logs that a backend may not speak HTTP: a new connection has ended without a
// response, and the backend has never sent one.
func (x *forwarding) warnOfSilence(b *cluster.Backend, err error) {
	if x.up.reused || x.up.session.Session != nil || b.Counters().Successes.Load() != 0 {
		return
	}
	if x.traits.translated {
		err = php.ErrSilent
	}
	x.server.warn("a backend is closing connections without responding", b, &cause.Silent{Err: err})
}

// beginAttempt counts an attempt on b, and starts its span.
func (x *forwarding) beginAttempt(b *cluster.Backend) {
	if x.decision.Check {
		b.Counters().Checks.Add(1)
	}
	b.Counters().Requests.Add(1)
	x.summary.Attempts++
	x.up.successes = b.Counters().Successes.Load()
	if x.span != nil {
		x.beginAttemptSpan(b)
	}
}

func (x *forwarding) connect(b *cluster.Backend, fresh bool) (err error) {
	p := x.server.pools.get(b)
	x.up = upstream{backend: b, pool: p, opaque: x.up.opaque, successes: x.up.successes, proxyHeader: x.client.proxyHeader(x.policy.SendProxy)}
	if x.waiting.goneAt > 0 && x.summary.Attempts > 1 { // even a retry that needs no wait may come too late
		if _, err := x.mayWaitFor(0); isClientEnd(err) {
			return err
		}
	}
	fresh = fresh || x.up.opaque || x.traits.singleUse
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
			x.up.wasIdle = x.server.loop.Now() - c.idleSince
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
func (x *forwarding) connectError(b *cluster.Backend, err error) (dispatch.Failure, error) {
	if isClientEnd(err) {
		return dispatch.Failure{Reason: dispatch.ClientFailed}, clientGone(err)
	}
	if f := (dispatch.Failure{Reason: dispatch.ConnectFailure, Unprocessed: true, Replayable: true}); refusedStream(err) && x.dispatcher.Resends(f) {
		return f, connectFailed(b, err)
	}
	if fault, ok := errors.AsType[*Fault](err); ok { // of cluster.Remote.Connect
		return dispatch.Failure{Reason: dispatch.ConnectFailure, Phase: dispatch.Connecting}, fault
	}
	failed := dispatch.Failure{Reason: connectReason(err), Phase: dispatch.Connecting, Guessed: errors.As(err, new(guessError))}
	switch {
	case failed.Guessed && errors.Is(err, http2.ErrHTTP1):
		return dispatch.Failure{Reason: dispatch.OtherProtocol, Phase: dispatch.AwaitingResponse, Guessed: true}, grpcOverHTTP1(b.ClusterName())
	case failed.Reason == dispatch.ConnectTimeout && x.timedOut():
		return dispatch.Failure{Reason: dispatch.RequestTimeout, Phase: dispatch.Connecting}, requestDeadlineExceeded(x.timeout)
	case failed.Reason == dispatch.LocalError && !isHandshake(err):
		x.server.warn("cannot connect to a backend because of a local problem", b, err)
	case failed.Reason == dispatch.LocalError, failed.Reason == dispatch.HandshakeFailed:
		x.server.warn("the TLS handshake with a backend failed", b, err)
	}
	x.server.reportFailure(b, failed, err)
	return failed, connectFailed(b, err)
}

// dropUpstream ends an attempt: it stops the upload and closes the connection.
func (x *forwarding) dropUpstream() {
	if x.up.conn == nil {
		return
	}
	for x.owesBody() { // the backend may not read on before its output is taken
		discardInput(x.up.conn, maxArrivalCheck)
	}
	x.upload.stop()
	x.up.release()
	x.warnOfCutBody()
	if !x.deliverInBackground() {
		x.up.close(x.server)
	}
}

// release returns the slot at the backend, if the attempt still has one.
func (u *upstream) release() {
	if u.backend != nil && !u.released {
		u.released = true
		u.backend.Release(u.responded)
	}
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
func (x *forwarding) classify(b *cluster.Backend, p dispatch.Phase, err error) (dispatch.Reason, error) {
	var (
		fault  *Fault
		broken *http1.Error
		rules  *http2.ProtocolError
	)
	switch {
	case errors.As(err, &fault):
		return dispatch.ClientFailed, fault
	case x.policy.Protocol == cluster.ByRequest && errors.Is(err, http2.ErrHTTP1):
		return dispatch.OtherProtocol, grpcOverHTTP1(b.ClusterName())
	case errors.As(err, &broken), errors.As(err, &rules), errors.Is(err, errTooManyInterim), errors.Is(err, errUnrequestedUpgrade),
		errors.Is(err, errEarlyUpgrade), php.IsInvalid(err):
		x.server.warn("a backend sent an invalid HTTP response", b, err)
		return dispatch.Malformed, badResponse(b, err)
	case x.timedOut(): // also if the backend has ended the request for the same reason
		return dispatch.RequestTimeout, requestDeadlineExceeded(x.timeout)
	case errors.Is(err, syscall.ETIMEDOUT): // the kernel has given the connection up
		err = errUndeliverable
	case cause.Timeout(err) && x.maySendLater():
		return dispatch.RequestTimeout, callIdle(x.policy.StreamIdle)
	case cause.Timeout(err):
		return dispatch.ResponseTimeout, noResponseInTime(b, &timeoutError{x.responseLimit(), "timeouts.response", err})
	case errors.Is(err, io.EOF):
		err = io.ErrUnexpectedEOF
	}
	t := dispatch.ClosedEarly
	if p == dispatch.ReadingHead {
		t = dispatch.Truncated
	}
	if isLocal(err) {
		t = dispatch.LocalError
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
	if s := x.up.source; s != nil {
		return s.fault(x, err)
	}
	if x.mayHaveExpired() && http2.ResetCode(err) == "CANCEL" { // the backend enforces grpc-timeout
		return requestDeadlineExceeded(x.timeout)
	}
	b := x.up.backend
	f := dispatch.Failure{Reason: dispatch.Truncated, Phase: dispatch.SendingBody}
	switch {
	case isLocal(err):
		f.Reason = dispatch.LocalError
	case cause.Timeout(err):
		f.Reason = dispatch.IdleTimeout
	default:
		b.Counters().Failures.Add(1)
		b.Counters().Successes.Add(-1) // the head had counted as one
	}
	x.server.reportFailure(b, f, err)
	switch {
	case err == stream.ErrTimeout: //nolint:errorlint // never wrapped
		return responseStalled(b, &timeoutError{x.policy.StreamIdle, "timeouts.stream_idle", err})
	case errors.Is(err, syscall.ETIMEDOUT):
		return notDelivered(b, errUndeliverable)
	}
	return responseCut(b, err)
}
