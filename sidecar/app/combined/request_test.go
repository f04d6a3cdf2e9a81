package combined

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
)

// A request describes what client, script and backend do, and what must come of it. It does not
// change after it is drawn.
type request struct {
	name   string
	setup  *setup
	drawn  labels
	random *rand.Rand // random decides the details of choices.

	clientPlan
	scriptPlan
	backend          backendPlan
	upload, download message
	resets           bool // A side that breaks off resets its TCP connection.
	passes           int  // The request has passed the sidecar this often before.
	expectation
}

// An expectation says how a request may end.
type expectation struct {
	status      int
	allowed     []int // These other statuses depend on concurrent requests or on the active version.
	stopped     bool  // The sidecar responds, and no backend may get the request.
	disturbed   bool  // It may also break visibly, or end with 502, 503 or 504.
	refusedLate bool  // It may get 413 after a backend has got a part of it.

	inputValue  string   // The script reads this value.
	backendPath string   // This is the path after a rewrite.
	divertedTo  string   // If set, this cluster takes the place of the script's.
	alsoTo      []string // The script also sends the request to these clusters.
}

// newRequest returns a small POST that nothing disturbs.
func newRequest(s *setup, name string) *request {
	return &request{
		name: name, setup: s,
		method: http.MethodPost, header: http.Header{"Authorization": {validToken}}, format: fileFormat, times: 1,
		cluster: s.usualCluster(), input: "undefined",
		backend:  backendPlan{status: http.StatusOK},
		upload:   message{body: fileFormat.body(name, 100)},
		download: message{body: filler("response to "+name, 100)},
		status:   http.StatusOK, disturbed: s.disturbed, inputValue: noInput, backendPath: "/" + name,
	}
}

func newBystander(s *setup) *request { return newRequest(s, "bystander") }

func (r *request) path() string  { return "/" + r.name }
func (r *request) query() string { return "?name=" + r.name }

func (r *request) String() string {
	return fmt.Sprintf("%s (up %v, down %v) %v", r.name, r.upload, r.download, r.drawn)
}

// usesPublicListener reports whether the request arrives neither at the outbound listener nor at the service port.
func (r *request) usesPublicListener() bool {
	return !r.protocol.outbound && (r.protocol.tls || !r.setup.called)
}

// stopWith expects a response of the sidecar itself, unless an earlier step has stopped the request.
func (r *request) stopWith(status int) {
	if !r.stopped {
		r.status, r.stopped = status, true
	}
}

// allow accepts another status, unless an earlier step has stopped the request.
func (r *request) allow(status int) {
	if !r.stopped {
		r.allowed = append(r.allowed, status)
	}
}

func (r *request) leave(when departure) { r.leaves, r.disturbed = when, true }

// disguise adds headers that must not change the result.
func (r *request) disguise() {
	r.header.Set("User-Agent", "kube-probe/1.33")
	if r.method != http.MethodPost && r.format == fileFormat {
		r.header.Set("Content-Type", "application/grpc")
	}
}

// authorize sends credentials that a guard refuses with this status; none if they are empty.
func (r *request) authorize(credentials string, status int) {
	if slices.ContainsFunc(r.setup.versions, func(v version) bool { return v.obsolete }) {
		// A version on which the guard has thrown is no longer preferred to the obsolete one.
		credentials, status = forgedToken, http.StatusForbidden
	}
	if r.header.Del("Authorization"); credentials != "" {
		r.header.Set("Authorization", credentials)
	}
	if r.setup.guard.code != "" {
		r.stopWith(status)
	}
}

// read makes the script evaluate an expression, which must have this value.
func (r *request) read(expression, value string) { r.input, r.inputValue = expression, value }

// readBody makes the script read the name in a body of this format.
func (r *request) readBody(expression string, f *format) {
	switch r.read(expression, noInput); {
	case r.format != f || !f.holdsName(r.name, len(r.upload.body)):
	case r.exceedsBodyLimit():
		r.stopWith(http.StatusRequestEntityTooLarge)
	default:
		r.inputValue = r.name
	}
}

// readRawBody makes the script read the size and the last byte of any body.
func (r *request) readRawBody() {
	body, last := r.upload.body, byte(0)
	if len(body) > 0 {
		last = body[len(body)-1]
	}
	r.read("`${req.rawBody.length}:${req.rawBody[req.rawBody.length - 1] ?? 0}`", fmt.Sprintf("%d:%d", len(body), last))
	if r.exceedsBodyLimit() {
		r.stopWith(http.StatusRequestEntityTooLarge)
	}
}

func (r *request) exceedsBodyLimit() bool { return len(r.upload.body) > r.setup.bodyLimit }

// cassetteOr returns the cluster with a cassette, unless that would record a long text: with the race
// detector, the search for credentials in it takes seconds.
func (r *request) cassetteOr(withCassette, without string) string {
	if r.format != fileFormat && min(len(r.upload.body), r.setup.bodyLimit) > 100_000 {
		return without
	}
	return withCassette
}

// effect adds a key to the decision of the script.
func (r *request) effect(format string, args ...any) {
	r.effects = append(r.effects, fmt.Sprintf(format, args...))
}

func (r *request) editResponse() { r.editsResponse = true; r.effect(editResponse) }

// limitTo sets a limit, which also applies to a response of the script.
func (r *request) limitTo(limit string) {
	r.effect("limit: %s", limit)
	if r.allow(http.StatusTooManyRequests); r.responds && r.status == http.StatusAccepted {
		r.allowed = append(r.allowed, http.StatusTooManyRequests)
	}
}

// reactWith makes the script send the request to another cluster if the first one fails.
func (r *request) reactWith(cluster string) {
	next := fmt.Sprintf("{ cluster: %q, path: %q, %s }", cluster, r.backendPath, reportInput)
	r.effect("on: { 503: %s, error: %[1]s }", next)
	r.reacts, r.alsoTo = true, append(r.alsoTo, cluster)
}

// overloadBackend makes the first backend respond with 503.
func (r *request) overloadBackend() {
	switch r.backend.status = http.StatusServiceUnavailable; {
	case r.stopped, r.isFile && r.divertedTo == "":
	case r.retriesStatus() && len(r.upload.body)+len(r.header.Get("Authorization")) < surelyKept:
	case r.retriesStatus():
		r.allow(r.backend.status)
	case !r.reacts:
		r.status = r.backend.status
	case r.exceedsBodyLimit():
		r.allow(r.backend.status)
	}
	mayReachClient := !r.reacts || r.exceedsBodyLimit() || r.setup.disturbed
	if mayReachClient && r.protocol.http2 && r.backend.reads == whileResponding {
		// At this status net/http stops its upload without ending the stream, and both ends would wait.
		r.backend.reads = beforeResponding
	}
}

// retriesStatus reports whether retry_on applies to the request.
func (r *request) retriesStatus() bool { return r.setup.retryOn != "" && r.method != http.MethodPost }

// surelyKept is a size of body and credentials that is kept for a retry in any framing.
const surelyKept = 8000
