package admin

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sync/semaphore"
)

// Options configure a [Handler].
type Options struct {
	Sidecar Sidecar
	// Rewind rewinds the cassettes of clusters, or all without any. It is called concurrently. Optional.
	Rewind func(clusters ...string) (RewindStatus, error)
	// Verify judges the script by the requests so far. It is called concurrently, and may read files. Optional.
	Verify func(Reader) Verification
	// VerifyMirrors is Verify, and also judges the mirrors. It may wait for copies until the context is done. Optional.
	VerifyMirrors func(context.Context, Reader) Verification
	// ResetVerify begins the counts of Verify again. It is called concurrently. Optional.
	ResetVerify func()

	Token string   // for write requests; empty rejects all of them
	Hosts []string // names, or name:port, that are accepted as Host in addition to localhost
	// LocalToken is accepted like Token. The sidecar's command line uses it. Optional.
	LocalToken string
	Loopback   bool // the listener is bound to a loopback address: read requests need no token
	Edit       bool // allow saving the script
	Pprof      bool // serve Go's profiles

	Sessions *Sessions // can be shared with earlier handlers, so that browsers stay signed in

	Log logrus.FieldLogger
}

// Handler returns the admin API. The package documentation describes its endpoints.
func Handler(o Options) http.Handler {
	a := &api{
		sidecar: o.Sidecar, hosts: newHosts(o.Hosts), tokens: newTokens(o.Log, o.Token, o.LocalToken), openReads: o.Loopback, edit: o.Edit,
		sessions: o.Sessions, streams: make(chan struct{}, maxStreams), turns: semaphore.NewWeighted(maxTurns),
	}
	for reader := range a.snapshots {
		a.snapshots[reader] = &snapshots{sidecar: o.Sidecar, reader: Reader(reader), edit: o.Edit}
	}
	if a.sessions == nil {
		a.sessions = NewSessions()
	}
	a.routes = routes{
		{method: http.MethodGet, path: "/status", handle: a.status},
		{method: http.MethodGet, path: "/clusters", handle: a.clusters},
		{method: http.MethodGet, path: "/health", handle: a.health},
		{method: http.MethodGet, path: "/peers", handle: a.peers},
		{method: http.MethodGet, path: "/services", handle: a.services},
		{method: http.MethodGet, path: "/config", handle: a.config},
		{method: http.MethodGet, path: "/script", handle: a.script, needsToken: true},
		{method: http.MethodGet, path: "/decisions", handle: a.decisions, needsToken: true},
		{method: http.MethodGet, path: "/explain", handle: a.explainRecorded, needsToken: true},
		{method: http.MethodGet, path: "/traffic", handle: a.traffic},
		{method: http.MethodGet, path: "/events", handle: a.events, lasts: true},
		{method: http.MethodGet, path: "/tap", handle: a.tap, needsToken: true, lasts: true},
		{method: http.MethodGet, path: requestsPath, handle: a.requests, needsToken: true, lasts: true},
		{method: http.MethodGet, path: "/failures", handle: a.failures, needsToken: true},
		{method: http.MethodDelete, path: requestsPath, handle: a.clearRequests},
		{method: http.MethodPost, path: "/session", handle: a.createSession, readsBody: true, public: true},
		{method: http.MethodPost, path: "/invite", handle: a.invite, tokenOnly: true},
		{method: http.MethodPost, path: "/reload", handle: a.reload},
		{method: http.MethodPost, path: "/refresh", handle: a.refresh},
		{method: http.MethodPost, path: "/rollback", handle: a.rollback},
		{method: http.MethodPost, path: "/drain", handle: a.drain},
		{method: http.MethodPost, path: "/undrain", handle: a.undrain},
		{method: http.MethodPost, path: "/explain", handle: a.explain, readsBody: true},
		{method: http.MethodPost, path: "/script/validate", handle: a.validateScript, readsBody: true},
		{method: http.MethodPost, path: "/script", handle: a.saveScript, readsBody: true},
	}
	a.routes = append(a.routes, a.overrideRoutes()...)
	a.routes = append(a.routes, dashboardRoutes()...)
	if o.Rewind != nil {
		a.routes = append(a.routes, rewindRoute(o.Rewind))
	}
	if o.Verify != nil {
		a.routes = append(a.routes, verifyRoute(o.Verify))
	}
	if o.VerifyMirrors != nil {
		a.routes = append(a.routes, verifyMirrorsRoute(o.VerifyMirrors))
	}
	if o.ResetVerify != nil {
		a.routes = append(a.routes, resetVerifyRoute(o.ResetVerify))
	}
	if o.Pprof {
		a.routes = append(a.routes, pprofRoutes()...)
	}
	return a
}

type api struct {
	sidecar   Sidecar
	routes    routes
	hosts     hosts
	tokens    *tokens
	openReads bool // read requests need no token
	edit      bool

	sessions  *Sessions
	snapshots [Operator + 1]*snapshots
	streams   chan struct{} // limits the number of open event streams
	turns     *semaphore.Weighted
	copies    atomic.Int64 // of recorded requests, which assertions hold
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w)
	found, refused := a.authorize(r)
	if refused == nil && isWrite(found) && !found.readsBody {
		refused = readEmptyBody(w, r)
	}
	if refused != nil {
		refused.write(w)
		return
	}
	if !a.isOpenRead(found) || a.isSignedIn(r, found) || a.tokens.accepts(r) {
		r = withReader(r, Operator)
	}
	if found.takesTurns() {
		a.inTurn(w, r, found.handle)
		return
	}
	found.handle(w, r)
}

// authorize returns the route for r if the sender is allowed to use it. It does not read the
// body.
func (a *api) authorize(r *http.Request) (route, *errorResponse) {
	if refused := a.hosts.check(r); refused != nil {
		return route{}, refused
	}
	found, unknown := a.routes.find(r)
	// Behind a proxy that changes Host, the page has to load its scripts in order to say so.
	if refused := checkOrigin(r); refused != nil && !found.static {
		return route{}, refused
	}
	if r.ContentLength > maxBody {
		return route{}, tooLarge(maxBody)
	}
	if unknown != nil {
		return route{}, unknown
	}
	if found.public || a.isOpenRead(found) || a.isSignedIn(r, found) {
		return found, nil
	}
	return found, a.tokens.check(r)
}

// isOpenRead reports whether a route shows the sidecar's state without asking for the token.
func (a *api) isOpenRead(r route) bool {
	return a.openReads && !isWrite(r) && !r.needsToken && !r.public
}

// isSignedIn reports whether r comes from a browser whose session allows the route. If r has a token, that decides
// instead. Other credentials, such as the password for a reverse proxy, do not count.
func (a *api) isSignedIn(r *http.Request, to route) bool {
	_, hasToken := bearer(r)
	return !to.tokenOnly && !hasToken && a.sessions.allows(r, isWrite(to))
}

func isWrite(r route) bool { return r.method != http.MethodGet }

func (a *api) status(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK, a.sidecar.StatusFor(readerOf(r)).withEmptyLists())
}

func (a *api) reload(w http.ResponseWriter, r *http.Request) {
	switch force := r.URL.Query().Get("force"); force {
	case "", "false":
		a.reloadAs(w, r, Manual)
	case "true":
		a.reloadAs(w, r, Forced)
	default:
		newError(http.StatusBadRequest, "force=%q is not supported; write force=true, or leave it out", force).write(w)
	}
}

func (a *api) refresh(w http.ResponseWriter, r *http.Request) { a.reloadAs(w, r, Automatic) }

func (a *api) reloadAs(w http.ResponseWriter, r *http.Request, mode ReloadMode) {
	if err := a.sidecar.Reload(r.Context(), mode); err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	writeJSON(w, http.StatusOK, reloadResponse{a.sidecar.StatusFor(readerOf(r)).Config})
}

// decisions streams recorded decisions as JSON lines: all of them, or that of one request id.
func (a *api) decisions(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines := &lineStream{to: w, control: http.NewResponseController(w)}
	if err := a.sidecar.WriteDecisions(lines, r.URL.Query().Get("id")); err != nil && !lines.begun {
		newError(http.StatusNotFound, "%v", err).write(w)
	}
}

// lineStream sends JSON lines as they are written. The client has writeTimeout for each write.
type lineStream struct {
	to      http.ResponseWriter
	control *http.ResponseController
	begun   bool
}

func (s *lineStream) Write(lines []byte) (int, error) {
	s.begun = true
	_ = s.control.SetWriteDeadline(time.Now().Add(writeTimeout)) // not supported only in tests
	return s.to.Write(lines)
}

func (a *api) rollback(w http.ResponseWriter, r *http.Request) {
	if err := a.sidecar.Rollback(r.URL.Query().Get("version")); err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	writeJSON(w, http.StatusOK, rollbackResponse{a.sidecar.StatusFor(readerOf(r)).withEmptyLists().Script})
}

type rollbackResponse struct {
	Script *ScriptStatus `json:"script"`
}

type reloadResponse struct {
	Config ConfigStatus `json:"config"`
}
