// Package ownapp tells the proxy that the sidecar runs the app, without making that a part of the public API.
package ownapp

import "sync/atomic"

// Holder gives the flag to the type that embeds it.
type Holder struct{ runs atomic.Bool }

func (h *Holder) flag() *atomic.Bool { return &h.runs }

// Of returns the flag of a proxy.Server. If it is set, the app stops before the server does.
func Of(owner interface{ flag() *atomic.Bool }) *atomic.Bool { return owner.flag() }
