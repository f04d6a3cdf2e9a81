package proxy

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/memory/overload"
	"outrider/sidecar/internal/memory/refusal"
	"outrider/sidecar/internal/wire/stream"
)

// overloadHost is a Server as the overload.Host of its guard.
type overloadHost Server

func (h *overloadHost) Sockets() (all, clients, longLived int) {
	return h.loop.Open(), int(h.clients.Load()), int(h.streams.Load())
}

func (h *overloadHost) LimitGrowth(bytes int64) { h.loop.LimitGrowth(bytes) }
func (h *overloadHost) RequestMemory() int64    { return h.budget.RequestMemory() }
func (h *overloadHost) InUnixSockets() int64    { return h.loop.InUnixSockets() }
func (h *overloadHost) ReleaseUnused()          { h.loop.EndIdleWorkers() }
func (h *overloadHost) EvictIdle() bool         { return (*Server)(h).evictIdle("memory") }

func (h *overloadHost) ResetSlowest(bytes, spared int64) bool {
	n := h.loop.ResetSlowest(bytes, spared, servesClient)
	for range n {
		h.refusals.Note(refusal.SlowClients, logrus.Fields{"clients": h.clients.Load()}, resetAsSlowest)
	}
	return n > 0
}

// servesClient reports whether h is the handler of a client's connection, and not of one to a backend.
func servesClient(h stream.Handler) bool {
	if d, inTunnel := h.(*direction); inTunnel {
		return d == &d.upward
	}
	_, isClient := h.(*client)
	return isClient
}

const resetAsSlowest = "the container's memory is full, so the sidecar has reset one of the slowest clients"

// wasResetAsSlowest reports whether ResetSlowest has ended the client's connection, or the one that carries its stream.
func (c *client) wasResetAsSlowest() bool {
	if c.stream != nil {
		c = c.stream.carrier
	}
	return c.conn.WasReset()
}

// slowestClient returns the fault of such a client.
func slowestClient() *Fault {
	return &Fault{Type: "proxy_internal_response", Detail: resetAsSlowest, CloseClient: true}
}

var errMemoryFull = errors.New("the container's memory is full")

// memoryFull counts a client for which the container has no memory, and returns its fault.
func (s *Server) memoryFull(what string) *Fault {
	fault := &Fault{
		Status: http.StatusServiceUnavailable, Type: "connection_limit_reached", RetryAfter: true, CloseClient: true,
		Detail: "no new " + what + ": the container's memory is full", Err: errMemoryFull,
	}
	s.counts.refused.Add(1)
	s.refusals.Note(refusal.Memory, logrus.Fields{"clients": s.Clients()}, fault.Detail)
	return fault
}

// acceptPatience is the time for which a listener waits for memory before it begins to refuse. When clients
// reconnect, their old connections are about to end, and the accept queue costs the container nothing.
const acceptPatience = time.Second

// awaitMemory reports whether there is memory for a new connection of l. shortSince belongs to the caller's loop.
func (s *Server) awaitMemory(l *Listener, shortSince *time.Duration) bool {
	priority := overload.Connection
	switch {
	case l.isFromApp():
		priority = overload.FromApp
	case l.isTCP():
		priority = overload.LongLived
	}
	admits := func() bool { return s.guard.Admit(priority, 0) }
	if admits() {
		*shortSince = 0
		return true
	}
	if *shortSince == 0 {
		*shortSince = s.clock()
	}
	left := *shortSince + acceptPatience - s.clock()
	return left > 0 && within(left, admits) || priority != overload.LongLived && s.evictIdle("memory")
}

// isLongLived reports whether the request opens a WebSocket or another tunnel, or comes from an EventSource.
func (r *Request) isLongLived() bool {
	if r.req.Upgrade {
		return !offers(r.offeredUpgrades(), "h2c") && !offers(r.offeredUpgrades(), "tls/") // those are optional
	}
	return r.onlyReads() && bytes.Equal(r.otherField("accept"), []byte("text/event-stream"))
}

// admitLongLived returns a fault if the container has no memory for another long-lived connection. The handshakes of
// others do not count, because a burst of them takes several times what their connections keep.
func (x *exchange) admitLongLived() *Fault {
	s := x.server
	if x.client.listener.isFromApp() || s.guard.Admit(overload.LongLived, s.opening.Load()*budget.UsualCost) {
		return nil
	}
	return s.memoryFull("WebSockets or event streams")
}

// shortageOf reports whether err says that this host has run out of something, and of what.
func shortageOf(err error) (refusal.Limit, bool) {
	if noDescriptors(err) {
		return refusal.Files, true
	}
	return refusal.Ports, errors.Is(err, syscall.EADDRNOTAVAIL) && !lacksSourceAddress(err)
}

// lacksSourceAddress reports whether a dial has failed because this host has no address to connect from, as one
// without IPv6. The kernel gives the same error as for a lack of TCP ports. Connecting a UDP socket tells them
// apart, and sends nothing.
func lacksSourceAddress(err error) bool {
	dial, ok := errors.AsType[*net.OpError](err)
	if !ok {
		return false
	}
	to, ok := dial.Addr.(*net.TCPAddr)
	if !ok {
		return false
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to.AddrPort()))
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL)
}

// isShortage reports whether err is a lack of files or ports, for which no backend is to blame.
func isShortage(err error) bool {
	_, is := shortageOf(err)
	return is
}

// warnOfError logs an error of a listener or a backend. A shortage also counts as a refusal.
func (s *Server) warnOfError(err error, subject string, fields logrus.Fields, message string) {
	if limit, is := shortageOf(err); is {
		s.refusals.Note(limit, fields, message)
	} else {
		s.warnings.Warn(message+" "+subject, fields, message)
	}
}

// warnOfShortage logs and counts a fault for which the share of bodies or subrequests has had no room.
func (r *Request) warnOfShortage(f *Fault) {
	note := func(limit refusal.Limit) {
		r.server.refusals.Note(limit, logrus.Fields{"limit": r.settings.Limits.Memory}, f.Detail)
	}
	switch {
	case errors.Is(f.Err, errNoBodyMemory):
		note(refusal.Bodies)
	case errors.Is(f.Err, budget.ErrNoRoom):
		note(refusal.Subrequests)
	}
}

// LastingRefusals returns the limits at which the server keeps refusing work.
func (s *Server) LastingRefusals() []refusal.Streak { return s.refusals.Lasting() }
