package proxy

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/dispatch"
	"outrider/sidecar/proxy/internal/replay"
)

// nextAttempt asks the dispatcher what follows a failure. A response stays untouched until that is known,
// with its upload, since the client gets it if nothing follows.
func (x *forwarding) nextAttempt(f dispatch.Failure) dispatch.Attempt {
	next := x.dispatcher.Next(x.up.backend, f)
	if next.Backend == nil || !x.up.responded {
		return next
	}
	if !x.canSendAgain() || x.upload.fault != nil { // the body has grown too long, or broken off, meanwhile
		next.Backend.Release(false)
		return dispatch.Attempt{}
	}
	return next
}

// beginRetry ends a failed attempt before the next one. resent is the result of Dispatcher.Resends.
func (x *forwarding) beginRetry(f dispatch.Failure, cause error, resent bool) {
	b := x.up.backend
	x.recordFailed(b, cause)
	if !isShortage(cause) {
		if !x.up.responded || x.resp.Status < http.StatusInternalServerError {
			b.Counters().RetriedOther.Add(1)
		}
		b.Counters().Retried.Add(1)
	}
	if x.up.responded {
		x.discardResponse()
	} else {
		x.dropUpstream()
	}
	x.resp.Reset()
	x.server.counts.retried(f, resent)
}

// discardResponse ends an attempt whose response the client does not get. The connection stays in
// use if all of the response has arrived.
func (x *forwarding) discardResponse() {
	x.upload.stop()
	up := x.up.conn
	var body http1.Body
	body.StartLenient(x.resp.Body())
	up.Advance(x.resp.Size)
	for !body.Done() {
		_, n, err := body.Next(up.Bytes())
		if err != nil || n == 0 && !up.FillNow(stream.SmallBuffer) {
			x.dropUpstream()
			return
		}
		up.Advance(n)
	}
	x.releaseUpstream(x.requestSent)
}

// giveUp returns the error for the client after the last attempt; nil if the client gets a response,
// from the backend or from a cassette.
func (x *forwarding) giveUp(f dispatch.Failure, err error, why dispatch.Refusal) error {
	b := x.up.backend
	if why == dispatch.OverBudget {
		x.server.warnings.Warn("retry budget "+b.ClusterName(), logrus.Fields{"cluster": b.ClusterName(), "backend": b.String(), logrus.ErrorKey: err},
			"a cluster's retry budget is exhausted; failures are passed on to clients")
	}
	switch {
	case x.up.responded:
		x.noteNoRetry(f, why)
		x.forgetBody()
		return nil
	case f.Reason == dispatch.ClientFailed:
		if x.leftUnanswered(err) {
			b.Counters().Unanswered.Add(1)
		}
		return err
	}
	x.recordFailed(b, err)
	if !isShortage(err) {
		b.Counters().Failures.Add(1)
	}
	if fault, ok := errors.AsType[*Fault](err); ok {
		x.markAppFailure(fault, f)
		if why == dispatch.OverBudget {
			fault.Detail += "; the retry budget of cluster " + b.ClusterName() + " is exhausted"
		}
	}
	if why == dispatch.NoBackend {
		err = x.noBackendFault()
	}
	if f.Unreachable() {
		return x.playFallback(err)
	}
	return err
}

// noteNoRetry tells the log why the client gets a response that retry_on lists, or that hands the request back,
// unless the retries were made, or a limit of time has ended them.
func (x *forwarding) noteNoRetry(f dispatch.Failure, why dispatch.Refusal) {
	not := "not retried (retry_on): "
	if f.Reason == dispatch.AppDown {
		not = "the backend's app is down, and the request was not moved: "
	}
	switch {
	case f.Reason != dispatch.RetryStatus && f.Reason != dispatch.AppDown, x.summary.Note != "":
	case f.Reason == dispatch.AppDown && f.HandBack == dispatch.MustStay:
		x.summary.Note = not + "the backend's script has sent a subrequest that is not safe to repeat"
	case !f.Idempotent && f.HandBack != dispatch.Proven:
		x.summary.Note = not + x.Method() + " is not safe to repeat"
	case !x.hasWholeRequest():
		x.summary.Note = not + "the body was too long to be kept"
	case why == dispatch.OverBudget:
		x.summary.Note = not + "the retry budget is exhausted"
	}
}

// orGone returns err, unless the client was lost while the request waited for a backend.
func (x *forwarding) orGone(err error) error {
	if lost := x.dispatcher.Interrupted(); lost == stream.ErrLost { //nolint:errorlint // never wrapped
		return clientGone(lost)
	}
	return err
}

// recordFailed keeps a failed attempt for the summary and the trace.
func (x *forwarding) recordFailed(b *cluster.Backend, err error) {
	if x.span != nil {
		x.span.FailAttempt(errorType(err), err)
	}
	if x.settings.OnDone != nil || x.settings.MayExplain != nil {
		x.summary.Failed = append(x.summary.Failed, summary.Failed{Backend: identify(b), Err: err, After: x.server.clock() - x.started})
	}
}

// reportFailure reports a failure that counts against the backend.
func (s *Server) reportFailure(b *cluster.Backend, f dispatch.Failure, err error) {
	kind := countsAs(f)
	if onFailure := s.options.OnFailure; onFailure != nil && kind != NoFailure && b.Remote() == nil {
		onFailure(b, Failure{kind, err})
	}
}

// statusError is the status of a response that counts as a failure.
type statusError int

func (s statusError) Error() string { return "status " + strconv.Itoa(int(s)) }

// Cause names the error for package cause.
func (s statusError) Cause() string { return s.Error() }

// statusFailure describes a response whose status the policy wants retried, or that hands the request back.
func (x *forwarding) statusFailure(reason dispatch.Reason, how dispatch.HandBack) dispatch.Failure {
	f := dispatch.Failure{
		Reason: reason, Phase: dispatch.ReadingHead, HandBack: how,
		Idempotent: x.req.Idempotent(x.head), Replayable: x.hasWholeRequest(), Dedicated: x.up.dedicated,
	}
	head := x.responseHead()
	for _, field := range x.resp.Fields {
		if http1.EqualFold(field.Name.Of(head), "retry-after") {
			f.RetryAfter = max(f.RetryAfter, parseRetryAfter(string(field.Value.Of(head))))
		}
	}
	return f
}

// parseRetryAfter returns the time that a Retry-After field asks for (RFC 9110, 10.2.3); 0 if it is invalid.
func parseRetryAfter(value string) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(value); err == nil {
		return max(time.Until(date), 0)
	}
	return 0
}

// isUnavailable reports whether the response consists of the gRPC status UNAVAILABLE alone.
func (x *forwarding) isUnavailable() bool { return x.isOnlyStatus(grpcUnavailable) }

// unavailableFailure describes a response with the gRPC status UNAVAILABLE. The status does
// not prove that the server did nothing, so only the policy makes it a failure.
func (x *forwarding) unavailableFailure() dispatch.Failure {
	x.upload.stop() // the backend has ended the call
	return dispatch.Failure{Reason: dispatch.Unavailable, Phase: dispatch.AwaitingResponse, Unprocessed: true, Replayable: x.replay.Intact() && x.readRest()}
}

var errUnavailable = errors.New("grpc-status 14")

// restTimeout limits the time that a retry waits for the rest of a call. The rest of a unary
// call is on its way; a client stream may have no end.
const restTimeout = 100 * time.Millisecond

// readRest appends the rest of the request body to x.replay, and reports whether that is
// all of it.
func (x *forwarding) readRest() bool {
	x.conn.SetReadLimit(restTimeout)
	for !x.body.Done() {
		moved, err := x.replay.Fill(x.takeBody)
		if err != nil || x.replay.Len() > replay.Free {
			return false
		}
		if !moved && x.conn.Fill(stream.BodyBuffer, nil) != nil {
			return false
		}
	}
	return true
}
