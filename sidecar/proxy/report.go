package proxy

import (
	"errors"
	"net/http"
	"syscall"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/stream"
)

// steps holds the times at which the steps of an exchange began, on the server's clock; 0 if a step
// was not reached or is not measured.
type steps struct {
	at     [summary.Phases]time.Duration
	picked time.Duration // when the first backend was chosen; only with ServerTiming
}

// summarise completes the summary, to which every step has added its part.
func (x *exchange) summarise() {
	s := &x.summary
	s.Start, s.Total = x.elapsed()
	x.summariseHead()
	s.Rule, s.Version, s.Outcome, s.Override = x.decision.Rule, x.decision.Version, x.decision.Outcome, x.decision.Override
	if c := x.decision.Cluster; c != nil && !x.decision.bypassesCluster() {
		s.Cluster = c.Name()
	}
	if b := x.up.backend; b != nil {
		s.Backend = identify(b)
	}
	s.Effects |= x.effects()
	if x.settings.Steps {
		x.measureSteps()
	}
}

// elapsed returns the start of the request and the time since. It counts back from now, because the
// wall clock may have been set since the server started.
func (r *Request) elapsed() (start time.Time, since time.Duration) {
	now := time.Now()
	since = now.Sub(r.client.server.started) - r.started
	return now.Add(-since), since
}

// Start returns when the request began. It is measured only for Settings.OnDone, OnWait and Trace.
func (r *Request) Start() time.Time {
	start, _ := r.elapsed()
	return start
}

// effects returns the effects of the decision.
func (x *exchange) effects() (e summary.Effects) {
	if f := x.decision.Fault; f != nil && f.Status == http.StatusTooManyRequests {
		e |= summary.Limited
	}
	if x.decision.Mirror != nil {
		e |= summary.Mirrored
	}
	return e
}

// identify returns the zero value for a response from a source, which has no backend.
func identify(b *cluster.Backend) summary.Backend {
	if b == nil {
		return summary.Backend{}
	}
	return summary.Backend{Name: b.Name(), Address: b.Address()}
}

// summariseHead adds what the client sent. An invalid head has neither path nor id.
func (r *Request) summariseHead() {
	h := &r.summary.Head
	h.Client, h.Scheme, h.Protocol = r.client.ip, r.client.scheme(), r.protocol()
	r.summary.Origin = r.origin()
	h.Method, h.Host = r.req.Method.Of(r.head), r.req.Authority.Of(r.head)
	if r.destination.Form != 0 {
		r.summary.Destination, h.Scheme = r.destination.String(), r.Scheme()
	}
	h.Query, h.HasQuery = r.req.Query.Of(r.head), r.req.HasQuery
	if r.hasID() {
		h.Path, h.ID, h.UID, h.HealthCheck = r.path(), r.requestID(), r.UID(), r.IsHealthCheck()
	}
	if r.settings.Hide != nil {
		r.hideSecrets(h)
	}
	if r.span == nil {
		h.TraceID = traceID(r.otherField(traceParent))
	}
}

func (r *Request) origin() summary.Origin {
	return summary.Origin{Listener: r.listener.Name, Peer: r.Peer(), FromApp: r.listener.Caller != nil || r.listener.Outbound != nil}
}

func (r *Request) hideSecrets(h *summary.Head) {
	if shown := r.shown(string(h.Path), false); shown != string(h.Path) {
		h.Path, h.SecretPath = []byte(shown), string(h.Path)
	}
	h.Query = []byte(r.shown("?"+string(h.Query), false)[1:])
}

// ShownPath returns the path for logs and reports; see Settings.Hide.
func (r *Request) ShownPath() string { return r.shown(r.Path(), r.client.inMemory) }

// shown returns a target without secrets. That of a rewritten request or a subrequest comes from the router.
func (r *Request) shown(target string, fromRouter bool) string {
	if fromRouter && r.settings.HideRewritten != nil {
		target = r.settings.HideRewritten(target)
	}
	if r.settings.Hide == nil {
		return target
	}
	return r.settings.Hide(target)
}

// protocol returns the client's protocol.
func (r *Request) protocol() string {
	switch {
	case r.summary.TCP:
		return "TCP"
	case r.client.stream != nil:
		return "HTTP/2"
	case r.req.Minor == 0:
		return "HTTP/1.0"
	}
	return "HTTP/1.1"
}

// measureSteps converts the times at which the steps began to durations.
func (x *exchange) measureSteps() {
	s, at := &x.summary, &x.steps.at
	end := x.started + s.Total
	if routing := at[summary.Routing]; routing != 0 {
		s.Routed, s.Route = routing-x.started, x.steps.after(summary.Routing, end)-routing
	}
	if connecting := at[summary.Connecting]; connecting != 0 {
		s.Connect = x.steps.after(summary.Connecting, end) - connecting
	}
	if answering := at[summary.Answering]; answering != 0 && x.up.backend != nil {
		s.FirstByte = answering - x.started
	}
}

// after returns the time at which the next phase that was reached began.
func (s *steps) after(phase summary.Phase, end time.Duration) time.Duration {
	for _, at := range s.at[phase+1:] {
		if at != 0 {
			return at
		}
	}
	return end
}

// endedBy derives the side that caused a fault from its type (RFC 9209, 2.3).
func (f *Fault) endedBy() summary.Party {
	switch f.Type {
	case "http_request_error": // also with 501 and 505
		return summary.ByClient
	case "connection_terminated":
		switch {
		case errors.Is(f.Err, stream.ErrStopped):
			return summary.ByProxy
		case f.Status >= http.StatusInternalServerError: // the connection to the backend is dead
			return summary.ByBackend
		}
		return summary.ByClient
	case "connection_timeout", "connection_refused", "destination_unavailable", "tls_certificate_error", "tls_protocol_error",
		"http_response_timeout", "http_response_incomplete", "http_protocol_error":
		if errors.Is(f.Err, syscall.ENOMEM) {
			return summary.ByProxy
		}
		return summary.ByBackend
	}
	return summary.ByProxy
}
