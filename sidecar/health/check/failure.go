package check

import (
	"errors"
	"io"
	"net"
	"time"

	"outrider/sidecar/internal/base/cause"
)

// Failure is an error with a short reason for the operator.
type Failure struct {
	Reason string
	Err    error // Err is nil if the reason says everything
}

func (f Failure) Error() string { return f.Reason }

// Cause describes the error for package cause.
func (f Failure) Cause() string { return f.Reason }

func (f Failure) Unwrap() error { return f.Err }

// withReason adds the short reason to err; nil stays nil.
func withReason(err error, allowed time.Duration) error {
	if err == nil {
		return nil
	}
	return Failure{cause.Of(err, allowed), err}
}

// isTransport reports whether the connection failed, as opposed to an invalid response.
func isTransport(err error) bool {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || cause.Timeout(err) {
		return true
	}
	_, ok := errors.AsType[*net.OpError](err)
	return ok
}

// CouldNotConnect reports whether a check has failed before it had a connection.
func CouldNotConnect(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}
