package proxy

import (
	"bytes"
	"errors"
	"strconv"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
)

// Span follows one request (W3C Trace Context). Its methods are called on the
// exchange's task and must not block.
type Span interface {
	// TraceParent returns the traceparent of the request.
	TraceParent() string
	// BeginAttempt starts a span for an attempt and returns its traceparent, which is as
	// long as that of TraceParent.
	BeginAttempt(a summary.Attempt) (traceparent string)
	// FailAttempt ends the span of the current attempt with an error. kind is an error type
	// of RFC 9209, or another word of low cardinality.
	FailAttempt(kind string, err error)
	// Sampled reports whether the span is exported. Only then is End called.
	Sampled() bool
	// End ends the span of the request, and that of the current attempt. client is the address
	// of the client, which may be behind proxies.
	End(s *summary.Request, client, userAgent string)
}

const (
	traceParent = "traceparent"
	traceState  = "tracestate"

	traceStart = len("00-")      // start of the trace id in a traceparent
	traceEnd   = traceStart + 32 // its end
)

// beginSpan starts a span for the request if tracing is on.
func (r *Request) beginSpan() {
	method, parent, state := string(r.req.Method.Of(r.head)), string(r.otherField(traceParent)), string(r.otherField(traceState))
	if r.settings.TraceCall != nil && r.listener.FromApp {
		r.span = r.settings.TraceCall(string(r.req.Authority.Of(r.head)), method, parent, state)
	} else {
		r.span = r.settings.Trace(method, parent, state)
	}
	if r.span != nil {
		r.summary.TraceID = traceID([]byte(r.span.TraceParent()))
	}
}

// endSpan ends the span of the request.
func (r *Request) endSpan() {
	if r.span != nil && r.span.Sampled() {
		userAgent, _ := r.Header("user-agent")
		r.span.End(&r.summary, r.IP(), userAgent)
	}
}

// traceID returns the trace id in a traceparent: 32 lower-case hexadecimal digits that are not all
// zero (W3C Trace Context, 3.2.2). It returns nil if there is none.
func traceID(parent []byte) []byte {
	if len(parent) < len("00-0123456789abcdef0123456789abcdef-0123456789abcdef-01") || parent[traceStart-1] != '-' || parent[traceEnd] != '-' {
		return nil
	}
	some := false
	for _, c := range parent[traceStart:traceEnd] {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return nil
		}
		some = some || c != '0'
	}
	if !some {
		return nil
	}
	return parent[traceStart:traceEnd]
}

// otherField returns the first value of a field that has no FieldID.
func (r *Request) otherField(name string) []byte {
	for _, f := range r.req.Fields {
		if f.ID == http1.Other && http1.EqualFold(f.Name.Of(r.head), name) {
			return f.Value.Of(r.head)
		}
	}
	return nil
}

// editTrace replaces the client's traceparent by that of our span, unless the router
// sets the field itself.
func (x *routed) editTrace() {
	if x.routerTraces = edited(x.decision.RequestHeaders, traceParent) || x.isTransparent(); x.routerTraces {
		return
	}
	edits := append([]HeaderEdit(nil), x.decision.RequestHeaders...)
	ours := x.span.TraceParent()
	if theirs := x.otherField(traceParent); len(theirs) < traceEnd || string(theirs[:traceEnd]) != ours[:traceEnd] {
		edits = append(edits, HeaderEdit{Name: traceState}) // belongs to the trace that was not continued
	}
	x.decision.RequestHeaders = append(edits, HeaderEdit{Name: traceParent, Values: []string{ours}})
}

// beginAttemptSpan starts a span for the attempt and writes its traceparent into the
// prepared request head.
func (x *forwarding) beginAttemptSpan(b *cluster.Backend) {
	if !x.span.Sampled() {
		return // the head has the traceparent of the request
	}
	a := summary.Attempt{Cluster: b.ClusterName(), Backend: identify(b), Scheme: "http", Earlier: x.summary.Attempts - 1}
	if x.policy.TLS != nil {
		a.Scheme = "https"
	}
	if parts := bytes.SplitN(x.replay.Head(), []byte(" "), 3); len(parts) == 3 { // the request line
		a.Target = x.shown(string(parts[1]), x.decision.Path != "")
	}
	name := x.span.BeginAttempt(a)
	if x.up.opaque {
		return
	}
	const field = "\r\n" + traceParent + ": "
	head := x.replay.Head()
	if at := bytes.LastIndex(head, []byte(field)); at >= 0 && !x.routerTraces {
		copy(head[at+len(field):len(head)-4], name)
	}
}

// errorType returns the type of a fault, or "_OTHER" as OpenTelemetry has it.
func errorType(err error) string {
	var fault *Fault
	switch {
	case errors.As(err, &fault):
		return fault.Type
	case errors.Is(err, errUnavailable):
		return "UNAVAILABLE"
	}
	if status, ok := err.(statusError); ok { //nolint:errorlint // a wrapped one is the router's choice, and no error of the attempt
		return strconv.Itoa(int(status))
	}
	return "_OTHER"
}
