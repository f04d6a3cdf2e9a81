package proxy

import (
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/proxy/internal/dispatch"
)

// A cancellation says what it means that a client has ended its gRPC call.
type cancellation uint8

const (
	// withdrawn is no failure: a client cancels to end a subscription, or the slower one of two hedged calls.
	withdrawn cancellation = iota
	// expired is the end of a call near its deadline, which the client reaches just before the sidecar does.
	expired
	// unserved is the end of a call after Limits.HalfClose, in which its backend has responded to no other. So is an
	// earlier end at a backend that has long responded to none; see silence.
	unserved
)

// judgeCancellation returns what it means that the client has just ended its call before the response.
// Health, the backend's counters and the summary all go by it.
func (x *forwarding) judgeCancellation() cancellation {
	switch {
	case x.nearsClientsDeadline():
		return expired
	case x.callAge() >= x.settings.Limits.HalfClose && !x.backendServesOthers():
		return unserved
	case x.up.pool != nil && x.up.pool.silence.isLong(x.up.backend, x.server.clock()):
		return unserved
	}
	return withdrawn
}

// nearsClientsDeadline reports whether a call is in the last quarter of the time that its client has announced.
// Clients round that time up, and it starts later here than for them.
func (x *routed) nearsClientsDeadline() bool {
	announced, ok := x.announcedTimeout()
	return ok && x.callAge() >= announced-announced/4
}

// mayHaveExpired reports whether the deadline of a call may have passed. Only its backend knows that of a copy.
func (x *forwarding) mayHaveExpired() bool {
	if x.isCopy() {
		_, hasDeadline := x.announcedTimeout()
		return hasDeadline
	}
	return x.timedOut() && x.isGRPC()
}

// callAge returns the time since a call has arrived.
func (r *Request) callAge() time.Duration { return r.server.clock() - r.started }

// takeExpiry reports whether the response only says that the call's deadline has passed, and reports the call as
// abandoned then. The sidecar of a frozen app may send that just before the client cancels, and it is no sign of life.
func (x *forwarding) takeExpiry(b *cluster.Backend) bool {
	if x.timeout == 0 || !x.isOnlyStatus(grpcDeadlineExceeded) || !x.nearsClientsDeadline() {
		return false
	}
	x.up.hidesFailure = true
	x.reportAbandoned(b, dispatch.RequestTimeout, nil)
	return true
}

// isOnlyStatus reports whether the response consists of this gRPC status alone.
func (x *forwarding) isOnlyStatus(code int) bool {
	if x.resp.Body().Kind != http1.None || !x.isGRPC() {
		return false
	}
	status, _ := x.responseField("grpc-status")
	return string(status) == strconv.Itoa(code)
}

// noteCancellation adds the status of a gRPC call to the summary, if f says that its client has ended it.
func (x *exchange) noteCancellation(f *Fault) {
	s := &x.summary
	if !x.isGRPC() || f.endedBy() != summary.ByClient {
		return
	}
	how := withdrawn
	if !x.responseStarted {
		how = x.judgeCancellation()
		if x.up.pool != nil && !x.backendServesOthers() {
			x.up.pool.silence.noteCancelled(x.up.backend, x.server.clock())
		}
	}
	switch {
	case s.GRPC != "": // the client has left while its status was sent
	case how == expired:
		s.GRPC = strconv.Itoa(grpcDeadlineExceeded)
	default:
		s.GRPC = strconv.Itoa(grpcCancelled)
	}
	s.Excused = s.Excused || how == withdrawn && s.Status < http.StatusInternalServerError && !summary.IsGRPCServerError(s.GRPC)
}

// noteOwnStatus adds a gRPC status of the sidecar's own to the summary. It stands for httpStatus, and so is no failure
// if that would be none.
func (x *exchange) noteOwnStatus(status string, httpStatus int) {
	x.summary.GRPC = status
	x.summary.Excused = httpStatus != http.StatusOK && httpStatus < http.StatusInternalServerError
}

// noteGRPCStatus adds the backend's status of a gRPC call to the summary. fields are those of the response's
// trailer section, or of its head if nothing follows it, and buf has their text. A server error
// counts for the backend as a response with status 500 does.
func (x *exchange) noteGRPCStatus(fields []http1.Field, buf []byte) {
	if len(fields) == 0 || !x.isCall() {
		return
	}
	for _, f := range fields {
		if http1.EqualFold(f.Name.Of(buf), "grpc-status") {
			x.summary.GRPC = grpcCode(string(f.Value.Of(buf)))
		}
	}
	if b := x.up.backend; b != nil && x.resp.Status < http.StatusInternalServerError && summary.IsGRPCServerError(x.summary.GRPC) {
		b.Counters().ServerErrors.Add(1)
	}
}

// callEnd is the end of a gRPC call whose response has begun.
type callEnd struct {
	status     string // status is empty if the backend has sent none.
	unfinished bool   // The client has left before the backend sent a status.
}

// callEnd returns the end of a call whose response err, which may be nil, has ended.
func (x *exchange) callEnd(err error) callEnd {
	fault, isFault := errors.AsType[*Fault](err)
	switch {
	case x.summary.GRPC != "" || !isFault:
		return callEnd{status: x.summary.GRPC}
	case fault.Status == 0:
		return cancelledCall()
	}
	return callEnd{status: strconv.Itoa(fault.grpcStatus())}
}

func cancelledCall() callEnd { return callEnd{status: strconv.Itoa(grpcCancelled), unfinished: true} }

func (e callEnd) name() string { return (&summary.Request{GRPC: e.status}).GRPCName() }

// longSilence is the time after which a backend seems to hang, although each of its calls is cancelled quickly.
const longSilence = 5 * time.Second

// silence measures for how long a backend has had calls cancelled, and has responded to none. Without it, a frozen
// server would fire no alert if its callers, such as a gateway, cancel within Limits.HalfClose.
type silence struct {
	mu        sync.Mutex    // guards the fields below
	began     bool          // A call has been cancelled before its response.
	since     time.Duration // The first since the last success was cancelled at this time, on the server's clock.
	successes int64         // The backend had this many then.
}

// noteCancelled records that a call to b was cancelled before its response.
func (s *silence) noteCancelled(b *cluster.Backend, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if successes := b.Counters().Successes.Load(); !s.began || successes != s.successes {
		s.began, s.since, s.successes = true, now, successes
	}
}

// isLong reports whether b has had no success since a call was cancelled, longSilence or more ago.
func (s *silence) isLong(b *cluster.Backend, now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.began && b.Counters().Successes.Load() == s.successes && now-s.since >= longSilence
}
