package proxy

import (
	"net/http"
	"time"

	"outrider/sidecar/internal/wire/stream"
)

// Wait calls f, which may block: its time does not count for Router.Limit. Only Route may call it, and
// Route has to end after an error.
func (r *Request) Wait(f func() error) error {
	return r.outsideLimit(func() error {
		began := r.server.clock()
		err := f()
		r.waited += r.server.clock() - began
		return err
	})
}

// Waited returns how long Wait and ReadBody have taken.
func (r *Request) Waited() time.Duration { return r.waited }

// WaitForTurn is Wait for a router that is busy with other requests. It fails if the client has given up meanwhile:
// an overloaded router that decided such requests would never catch up.
func (r *Request) WaitForTurn(f func()) error {
	return r.outsideLimit(func() error {
		began := r.server.clock()
		f()
		if r.server.clock()-began > r.settings.Limits.HalfClose && r.conn.HungUp() && !r.expectsDelivery() {
			return clientGone(stream.ErrHalfClosed)
		}
		return nil
	})
}

// outsideLimit redeems the ticket of the Route call for the time of f.
func (r *Request) outsideLimit(f func() error) error {
	limited := r.ticket.Exists()
	if !r.inTime() {
		return stream.ErrStopped
	}
	err := f()
	if limited && !r.renewTicket() {
		return &Fault{Status: http.StatusServiceUnavailable, Type: "proxy_internal_error", Detail: "too many router calls are stuck", RetryAfter: true}
	}
	return err
}
