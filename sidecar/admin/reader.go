package admin

import (
	"context"
	"net/http"
)

// A Reader says who gets the sidecar's state.
type Reader uint8

const (
	// Anonymous has no token. It learns that there is an error, and where, but gets no text from a file or a script,
	// since that may contain a secret.
	Anonymous Reader = iota
	// Operator has the token or a session, or is the sidecar itself.
	Operator
)

type readerKey struct{}

func withReader(r *http.Request, reader Reader) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), readerKey{}, reader))
}

// readerOf returns Anonymous unless withReader has named another.
func readerOf(r *http.Request) Reader {
	reader, _ := r.Context().Value(readerKey{}).(Reader)
	return reader
}
