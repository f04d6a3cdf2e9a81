package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/memory/refusal"
	"outrider/sidecar/internal/wire/http1"
)

// Question is a request that the router sends to a cluster in order to decide.
type Question struct {
	Method string
	Target string      // Target holds the path and the query.
	Header [][2]string // Header may contain a Host.
	Body   string      // Body is sent with its length, which Header must not state.
	// Reading is the other reading of the request's path that the question is about; "" if there is none.
	Reading string
}

// askCost is the memory for one question and its request, in bytes, without the question's fields and body.
const askCost = 48 << 10

// Ask sends a question to a cluster, within the cluster's timeouts, and returns the response as HTTP/1.1. If
// there is none, that is the one that a client would get. Only Route may call it, and has to end after an
// error. Time in Ask does not count for Router.Limit. A large response takes its memory until Route returns.
// It waits for that up to Limits.HeadTimeout, and then Ask fails. The question itself waits up to a second for memory.
func (r *Request) Ask(to *cluster.Cluster, q Question) (response []byte, err error) {
	err = r.Wait(func() (err error) {
		response, err = r.ask(to, q)
		return err
	})
	return response, err
}

func (r *Request) ask(to *cluster.Cluster, q Question) ([]byte, error) {
	s, limits := r.server, &r.settings.Limits
	if name := ambiguousField(q.Header); name != "" {
		return s.faultResponse(&Fault{
			Status: http.StatusBadRequest, Type: "http_request_error",
			Detail: fmt.Sprintf("the header %s has different values in its spellings with hyphens and with underscores", name),
		}), nil
	}
	cost := int64(askCost + len(q.Body))
	for _, h := range q.Header {
		cost += int64(len(h[0]) + len(h[1]))
	}
	room, reserved := s.budget.Subrequests.Reserve(to.Name(), cost)
	if !reserved {
		s.refusals.Note(refusal.Subrequests, logrus.Fields{"cluster": to.Name(), "limit": limits.Memory},
			"too many subrequests are waiting for responses, so the script gets 503 (limits.buffers)")
		return s.faultResponse(&Fault{
			Status: http.StatusServiceUnavailable, Type: "proxy_internal_response", RetryAfter: true,
			Detail: fmt.Sprintf("too many subrequests are waiting for responses; this one was for cluster %s (limits.buffers)", to.Name()),
		}), nil
	}
	answered := false
	defer func() { s.budget.Subrequests.Release(room, answered) }()
	var edits []HeaderEdit
	q.Header, edits = r.splitQuestionFields(&q)
	sub := r.newSubrequest(r.appendQuestion(nil, &q), []byte(q.Body))
	if r.body.Done() && !r.halfClosed {
		sub.client.waits = r.conn
	}
	policy := to.Policy()
	sub.most, sub.until = limits.Body+int64(limits.responseHead().Head), s.clock()+policy.Hold+policy.Connect+policy.Response
	sub.client.asked, sub.claim = sub, &r.claims.Received
	_, err := sub.send(&Decision{Cluster: to, RequestHeaders: edits}, nil)
	answered, r.hasSideEffects = err == nil, r.hasSideEffects || !sub.harmless
	if sub.taken > sub.most {
		s.warnings.Warn("too large "+to.Name(), logrus.Fields{"cluster": to.Name(), "limit": limits.Body},
			"the response to a subrequest is too large, so the script gets 502; raise script.body, or ask for less")
	}
	switch {
	case sub.noRoom:
		return nil, budget.ErrNoRoom
	case err != nil && len(sub.response) == 0:
		return s.faultResponse(&Fault{Status: http.StatusBadGateway, Type: "proxy_internal_error", Detail: "no response from cluster " + to.Name()}), nil
	}
	return sub.response, nil
}

// dropDelegatedBody ends the response to a subrequest after its head if it has X-Accel-Redirect. Since nginx
// reads no further, apps announce the length of the file that they name, and send nothing.
func (x *forwarding) dropDelegatedBody() {
	if body := x.resp.Body(); body.Kind != http1.Length || body.Length == 0 {
		return
	}
	if _, found := x.responseField("x-accel-redirect"); found {
		x.resp.SetLength(0)
		x.up.framingInDoubt = true
	}
}

// appendQuestion appends the head of a question. It belongs to the request: it has the same id and trace, comes
// from the same client, and is part of the same loop if there is one.
func (r *Request) appendQuestion(dst []byte, q *Question) []byte {
	dst = append(dst, q.Method+" "+q.Target+" HTTP/1.1\r\n"...)
	given := func(name string) bool {
		for _, h := range q.Header {
			if strings.EqualFold(h[0], name) {
				return true
			}
		}
		return false
	}
	add := func(name, value string) {
		if value != "" && !given(name) {
			dst = append(dst, name+": "+value+"\r\n"...)
		}
	}
	host := r.asChecked(string(r.req.Authority.Of(r.head)))
	if host == "" {
		host = "localhost"
	}
	add("Host", host)
	add("X-Request-Id", string(r.requestID()))
	trace := string(r.otherField(traceParent))
	if r.span != nil {
		trace = r.span.TraceParent()
	}
	add(traceParent, trace)
	if id := traceID(r.otherField(traceParent)); id != nil && string(id) == trace[traceStart:traceEnd] && !given(traceParent) {
		state, _ := r.Header(traceState) // it belongs to the client's trace alone
		add(traceState, state)
	}
	for _, f := range r.req.Fields {
		switch f.ID {
		case http1.XOutriderVia:
			dst = append(dst, "X-Outrider-Via: "+string(f.Value.Of(r.head))+"\r\n"...)
		case http1.XForwardedFor, http1.XForwardedProto: // kept if the client is trusted
			dst = append(dst, string(f.Name.Of(r.head))+": "+string(f.Value.Of(r.head))+"\r\n"...)
		}
	}
	for _, h := range q.Header {
		dst = append(dst, h[0]+": "+h[1]+"\r\n"...)
	}
	if q.Body != "" {
		dst = fmt.Appendf(dst, "Content-Length: %d\r\n", len(q.Body))
	}
	return append(dst, "\r\n"...)
}

// Memo returns the value that the Router has set for the request; nil if there is none.
func (r *Request) Memo() any {
	if memo := r.memo.Load(); memo != nil {
		return *memo
	}
	return nil
}

// SetMemo replaces the Memo.
func (r *Request) SetMemo(memo any) { r.memo.Store(&memo) }

// ambiguousField returns the name of a field that has different values in spellings that CGI and WSGI confuse;
// "" if there is none. One of them may be the router's, and the other one the client's.
func ambiguousField(fields [][2]string) string {
	for _, f := range fields {
		if !strings.Contains(f[0], "_") {
			continue
		}
		for _, other := range fields {
			if other[1] != f[1] && !strings.EqualFold(other[0], f[0]) && sameField([]byte(other[0]), f[0]) {
				return f[0]
			}
		}
	}
	return ""
}

// splitQuestionFields divides the fields of a question, among which the router may have copied the client's.
// The proxy treats those in received like a client's. The edits reach the backend as they are.
func (r *Request) splitQuestionFields(q *Question) (received [][2]string, edits []HeaderEdit) {
	for _, f := range q.Header {
		name, value := strings.ToLower(f[0]), f[1]
		forwarding, repeated := isForwardingField(name), r.repeatsClient(name, value)
		if name == "host" || name == "x-forwarded-host" {
			value = r.asChecked(value)
			f[1] = value
		}
		switch {
		case forwarding && (!repeated || !r.trustsForwarded() && r.confirms(name, value, cmp.Or(q.Reading, r.Path()))):
			edits = append(edits, HeaderEdit{Name: f[0], Values: []string{value}})
		case forwarding && !r.trustsForwarded(), repeated && isAddedToQuestions(name):
		default:
			received = append(received, f)
		}
	}
	return received, edits
}

// isForwardingField reports whether a field with this lower-case name describes the original request.
func isForwardingField(name string) bool {
	name = strings.ReplaceAll(name, "_", "-")
	return name == "forwarded" || name == "x-real-ip" || strings.HasPrefix(name, "x-forwarded-")
}

// isAddedToQuestions reports whether appendQuestion derives a field with this lower-case name from the request.
func isAddedToQuestions(name string) bool {
	return name == "host" || name == "x-forwarded-for" || name == "x-forwarded-proto" || name == "x-request-id" || strings.EqualFold(name, traceParent)
}

// repeatsClient reports whether the client has sent a field with this value. Only ASCII is compared, since a
// script that processes a value replaces invalid UTF-8.
func (r *Request) repeatsClient(name, value string) bool {
	sent, found := r.Header(name)
	return found && onlyASCII(sent) == onlyASCII(value)
}

func onlyASCII(s string) string {
	return strings.Map(func(c rune) rune {
		if c >= utf8.RuneSelf {
			return -1
		}
		return c
	}, s)
}

// confirms reports whether a forwarding field says what the proxy has seen itself. Otherwise a client could
// remove a field that the router sets, by sending it too.
func (r *Request) confirms(name, value, path string) bool {
	switch name {
	case "x-forwarded-for", "x-real-ip":
		return value == r.IP()
	case "x-forwarded-proto", "x-forwarded-scheme":
		return value == r.Scheme()
	case "x-forwarded-host":
		return value == r.asChecked(r.Host()) || value == r.asChecked(string(r.req.Authority.Of(r.head)))
	case "x-forwarded-method":
		return value == r.Method()
	case "x-forwarded-uri":
		named, query, _ := strings.Cut(value, "?")
		return named == path && query == r.RawQuery()
	}
	return false
}
