package http2

import (
	"errors"
	"fmt"
	"syscall"
)

// RefusedError means that the backend has not processed a request, so that it can be sent again
// (RFC 9113, 8.7).
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return "the stream was refused: " + e.Err.Error() }

func (e *RefusedError) Unwrap() error { return e.Err }

// ProtocolError means that the peer has broken the rules of HTTP/2.
type ProtocolError struct{ Err error }

func (e *ProtocolError) Error() string { return e.Err.Error() }

func (e *ProtocolError) Unwrap() error { return e.Err }

// ErrHTTP1 means that a backend does not speak HTTP/2.
var ErrHTTP1 = errors.New("it responds with HTTP/1.1: set `protocol: h1`")

// ErrSilent means that the peer of a connection is frozen or gone.
var ErrSilent = errors.New("the other side did not acknowledge a PING")

var (
	errStreamEnded = errors.New("the stream has ended")
	errStreamLimit = errors.New("the backend has lowered its stream limit")
	errUnusable    = errors.New("the backend accepts no requests on a new connection")
	errNoMemory    = fmt.Errorf("limits.buffers is exceeded: %w", syscall.ENOMEM)
	errClosed      = errors.New("the connection was closed")
	errUnreachable = errors.New("the backend has stopped acknowledging data on this connection")
	errText        = errors.New("internal error: the text of a message is incomplete")
)

// resetError means that the peer has reset a stream.
type resetError struct{ code code }

func (e resetError) Error() string { return fmt.Sprintf("the stream was reset with %v", e.code) }

// ResetCode returns the name of the code with which a stream was reset, such as CANCEL (RFC 9113, 7);
// "" if err has another cause.
func ResetCode(err error) string {
	if reset, ok := errors.AsType[resetError](err); ok {
		return reset.code.String()
	}
	return ""
}

// goAwayError means that a backend has announced the end of the connection.
type goAwayError struct{ code code }

func (e goAwayError) Error() string {
	return fmt.Sprintf("the backend is closing the connection (GOAWAY with %v)", e.code)
}

// Rejected reports whether a backend has ended a stream or its connection because it does not accept
// what it got over HTTP/2. nginx does that to a large field, which over HTTP/1.1 gets a response.
func Rejected(err error) bool {
	reset, _ := errors.AsType[resetError](err)
	goAway, _ := errors.AsType[goAwayError](err)
	switch max(reset.code, goAway.code) {
	case protocolError, frameSizeError, compressionError, enhanceYourCalm, http11Required:
		return true
	}
	return false
}

// fatalError is an error of the peer that ends the connection.
type fatalError struct {
	code   code
	reason string
}

func (e *fatalError) Error() string { return e.reason }

func fatal(code code, reason string) error { return &fatalError{code, reason} }
