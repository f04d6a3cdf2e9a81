package proxy

import (
	"errors"
	"syscall"

	"outrider/sidecar/cause"
	"outrider/sidecar/stream"
)

// reason says why a request has no response, or one that counts as a failure.
type reason uint8

const (
	noFailure         reason = iota
	clientFailed             // the client has disconnected, or its request is invalid
	noUsableBackend          // every backend of the cluster is down
	allBackendsFull          // every usable backend is at its limit of requests
	requestTimeout           // the request's own timeout has expired
	localError               // no connection because the sidecar lacks descriptors, ports or memory
	connectionRefused        // no connection: nothing accepts one at the address
	connectFailure           // no connection for another reason
	connectTimeout           // no connection in time
	handshakeFailed          // the connection has no TLS
	closedEarly              // the connection ended before the first byte of the response
	truncated                // the connection ended inside the response
	malformed                // the response breaks the rules of HTTP
	otherProtocol            // a gRPC call has reached a backend that speaks HTTP/1.1
	responseTimeout          // no response head in time
	idleTimeout              // no byte of the response body for too long
	unavailable              // the whole response is the gRPC status UNAVAILABLE
	failureStatus            // the response has a status that the policy counts as a failure
	reasonCount
)

// phase says how far an attempt had come when it failed.
type phase uint8

const (
	connecting       phase = iota // no byte of the request was sent
	awaitingResponse              // bytes were sent, none was received
	readingHead                   // the response head had begun
	sendingBody                   // the client has the response head
)

// failure describes a failed attempt to get a response from a backend.
type failure struct {
	reason     reason
	phase      phase
	reused     bool // the connection had carried other requests
	dedicated  bool // the connection authenticates the client: no other can serve the request
	idempotent bool // the method may be repeated (RFC 9110, 9.2.2)
	replayable bool // everything that was sent can be sent again
	// unprocessed means that the backend did nothing with the request: HTTP/2 says so, or
	// the policy does for this reason.
	unprocessed   bool
	guessed       bool // the request needs HTTP/2, and nothing has shown that the backend speaks it
	rejected      bool // the backend has not accepted a request over HTTP/2, which any client can cause
	mayResend     bool // see forwarding.mayResend
	noRetriesLeft bool // the policy allows no further attempt
	overBudget    bool // the cluster's retry budget is used up
}

// handling says what a failure means for the request, the client and the backend.
type handling struct {
	action action
	status int         // for the client if the sidecar responds; 0 if that depends on the client's own error
	counts FailureKind // counted against the backend
}

// action says how an exchange continues after a failure.
type action uint8

const (
	sendError       action = iota // respond with the status of the handling
	retryElsewhere                // send the request to another backend
	retryFresh                    // send it on a new connection: to another backend, or else to the same
	forwardAnyway                 // the client gets the backend's response
	abortConnection               // close the client connection, so that the client notices the missing end
	endExchange                   // no other attempt helps: the error is the client's
	resend                        // send it again, also to the same backend, whatever the limits of retries
)

// handling is the only place that decides what a failure means. A request that may have
// been processed is not sent again unless its method allows that.
func (f failure) handling() handling {
	rule := reasonRules[f.reason]
	h := handling{status: rule.status, counts: rule.counts}
	if f.reason == closedEarly && f.reused || f.guessed || f.rejected {
		h.counts = NoFailure // the backend may have been closing an idle connection, or not understand us
	}
	switch {
	case f.reason == clientFailed:
		h.action = endExchange
	case f.phase == sendingBody:
		h.action = abortConnection
	case f.resendable():
		h.action, h.counts = resend, NoFailure
	case f.repeatable() && f.reused && f.phase == awaitingResponse && f.reason != unavailable:
		h.action = retryFresh
	case f.repeatable():
		h.action = retryElsewhere
	case f.reason == unavailable, f.reason == failureStatus:
		h.action = forwardAnyway
	}
	return h
}

// unreachable reports whether the backend has accepted no connection.
func (f failure) unreachable() bool {
	return f.reason == connectionRefused || f.reason == connectFailure || f.reason == connectTimeout
}

// repeatable reports whether another attempt may help and does no harm.
func (f failure) repeatable() bool {
	switch {
	case !reasonRules[f.reason].retry, f.noRetriesLeft, f.overBudget:
		return false
	case f.phase == connecting:
		return true
	case f.dedicated:
		return false
	}
	safe := f.unprocessed || f.idempotent && f.reason != unavailable
	return f.phase == awaitingResponse && safe && f.replayable
}

// resendable reports whether HTTP/2 itself has turned the request away, so that sending it again
// does no harm and is no retry.
func (f failure) resendable() bool {
	harmless := f.unprocessed || f.rejected && f.idempotent
	return f.mayResend && harmless && f.replayable && !f.dedicated && (f.reason == closedEarly || f.reason == connectFailure)
}

// reasonRules holds the part of the handling that depends on the reason alone. After a
// response timeout there is no retry: the backend may still be working on the request.
//
//nolint:gochecknoglobals // immutable
var reasonRules = [reasonCount]struct {
	status int
	counts FailureKind
	retry  bool // if nothing else speaks against it
}{
	noUsableBackend:   {status: 503},
	allBackendsFull:   {status: 503},
	requestTimeout:    {status: 504},
	localError:        {status: 502, retry: true},
	connectionRefused: {status: 502, counts: RefusedConnect, retry: true},
	connectFailure:    {status: 502, counts: FailedConnect, retry: true},
	connectTimeout:    {status: 504, counts: FailedConnect, retry: true},
	handshakeFailed:   {status: 502, counts: FailedConnect, retry: true},
	closedEarly:       {status: 502, counts: FailedReset, retry: true},
	truncated:         {status: 502, counts: FailedReset},
	malformed:         {status: 502, retry: true},
	otherProtocol:     {status: 501},
	responseTimeout:   {status: 504, counts: FailedTimeout},
	idleTimeout:       {status: 504},
	unavailable:       {retry: true},
	failureStatus:     {counts: FailedStatus},
}

// status returns the status for a client whose request failed for this reason.
func (r reason) status() int { return failure{reason: r}.handling().status }

// Failure describes a failed attempt that counts against the backend.
type Failure struct {
	Kind FailureKind
	Err  error // package cause names it
}

// FailureKind classifies the failures of a backend.
type FailureKind uint8

// The kinds of failures.
const (
	NoFailure      FailureKind = iota // says nothing about the backend
	RefusedConnect                    // nothing accepts connections there, which is certain
	FailedConnect                     // no connection in time, or no TLS on it
	FailedTimeout                     // no response head in time
	FailedReset                       // the connection ended inside an exchange
	FailedStatus                      // a response that the policy counts as a failure
)

// connectReason returns the reason of a failed connection attempt.
func connectReason(err error) reason {
	switch {
	case isLocal(err):
		return localError
	case cause.Timeout(err):
		return connectTimeout
	case isHandshake(err):
		return handshakeFailed
	case cause.Refused(err):
		return connectionRefused
	}
	return connectFailure
}

// isHandshake reports whether a connection failed in the TLS handshake.
func isHandshake(err error) bool {
	_, handshake := errors.AsType[*stream.HandshakeError](err)
	return handshake
}

// isLocal reports whether the sidecar or its settings caused an error, so that it says
// nothing about the backend.
func isLocal(err error) bool { return cause.Local(err) || errors.Is(err, stream.ErrStopped) }

// noDescriptors reports whether the process or the system has no file descriptors left.
func noDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
