package cause

import "errors"

// Silent is the error of a server that accepted a connection, closed it without a response, and
// has never sent one. Application servers do that on ports for other protocols than HTTP.
type Silent struct{ Err error }

func (s *Silent) Error() string { return s.Cause() }

func (s *Silent) Unwrap() error { return s.Err }

// Cause describes the error for Of. It adds a guess, unless the error describes itself.
func (s *Silent) Cause() string {
	if known, ok := errors.AsType[described](s.Err); ok {
		return known.Cause()
	}
	return Of(s.Err, 0) + "; it may not speak HTTP: PHP-FPM (FastCGI) needs php: true in its cluster, and uWSGI needs --http-socket instead of --socket"
}
