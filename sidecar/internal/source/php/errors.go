package php

import "errors"

// failure is a reason why a backend gave no response. It never contains the backend's bytes.
type failure string

func (f failure) Error() string { return string(f) }

// Cause names the error for package cause.
func (f failure) Cause() string { return string(f) }

// ErrSilent explains a connection that PHP-FPM has closed without a byte.
const ErrSilent failure = "closed without a response: the worker of PHP-FPM has died, or its listen.allowed_clients excludes the sidecar"

const (
	errNotFastCGI failure = "the backend does not speak FastCGI; for a web server, remove php from the cluster"
	errNoHead     failure = "the output of PHP ends without a head"
	errLongHead   failure = "the response head of PHP is too long"
	errStatus     failure = "the Status of PHP is not a number from 200 to 999"
)

// IsInvalid reports whether Decode has failed because the response breaks the rules.
func IsInvalid(err error) bool {
	f, ok := errors.AsType[failure](err)
	return ok && f != ErrSilent
}
