package supervisor

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"

	"outrider/sidecar/proxy"
)

// Router returns next, except that health checks do not wake the app.
func (s *Supervisor) Router(next proxy.Router) proxy.Router { return checkRouter{next, s.idle} }

// checkRouter answers health checks in place of an app that is asleep.
type checkRouter struct {
	proxy.Router
	idle *idleApp
}

// Route implements proxy.Router.
func (r checkRouter) Route(request *proxy.Request) proxy.Decision {
	d := r.Router.Route(request)
	if !request.InTime() {
		return d
	}
	return r.idle.admit(request, d)
}

// Overdue implements proxy.Router.
func (r checkRouter) Overdue(request *proxy.Request) proxy.Decision {
	return r.idle.admit(request, r.Router.Overdue(request))
}

// admit returns the decision for a request that may be a health check of the app.
func (i *idleApp) admit(r *proxy.Request, d proxy.Decision) proxy.Decision {
	if d.Respond != nil || d.Fault != nil || d.Cluster == nil {
		return d
	}
	isListed := slices.Contains(i.own.config.Checks, r.Path())
	if !r.IsGRPCHealthCheck() && !isCheck(r, isListed) {
		return d
	}
	if d.React != nil {
		d.React = i.admitReactions(r, d.React)
	}
	if u := i.own.options.Clusters().Find(d.Cluster.Name()); u == nil || !u.HasApp() {
		return d
	}
	if r.IsGRPCHealthCheck() {
		return i.admitCall(r, d)
	}
	if saved := r.SaveCheck(d); saved != nil {
		agent, _ := r.Header("user-agent")
		return i.admitCheck(r, d, check{key: keyOf(r, d, isListed), path: r.ShownPath(), agent: agent, cluster: d.Cluster, saved: saved, size: saved.Size()})
	}
	return d
}

// admitReactions returns react for a health check, which may reach the app only after another cluster has answered.
func (i *idleApp) admitReactions(r *proxy.Request, react func(int) *proxy.Decision) func(int) *proxy.Decision {
	return func(status int) *proxy.Decision {
		next := react(status)
		if next == nil {
			return nil
		}
		i.own.Observe(r, status) // if the app has given that answer, it is done with the check
		return new(i.admit(r, *next))
	}
}

// outcomeAsleep marks a check that the sidecar has answered for the app.
const outcomeAsleep = "asleep"

// admitCall forwards a gRPC health check to a running app, and answers it for a healthy one that sleeps.
func (i *idleApp) admitCall(r *proxy.Request, d proxy.Decision) proxy.Decision {
	i.mu.Lock()
	defer i.mu.Unlock()
	switch {
	case i.answers == nil && i.own.Running():
		d.Check, i.checking[r.UID()] = true, checkKey{}
	case i.own.isHealthy():
		d.Cluster, d.Respond, d.Outcome = nil, grpcServing(), outcomeAsleep
	}
	return d
}

// grpcServing is the response to a health check by gRPC: a message of two bytes that says SERVING
// (https://github.com/grpc/grpc/blob/master/doc/health-checking.md).
func grpcServing() *proxy.Respond {
	return &proxy.Respond{
		Status: http.StatusOK, Header: [][2]string{{"Content-Type", "application/grpc"}},
		Body: "\x00\x00\x00\x00\x02\x08\x01", Trailer: [][2]string{{"grpc-status", "0"}},
	}
}

// admitCheck gives a check its kept answer, or forwards a known one to the running app. Any other is an
// ordinary request, which wakes the app and counts as activity.
func (i *idleApp) admitCheck(r *proxy.Request, d proxy.Decision, c check) proxy.Decision {
	i.mu.Lock()
	defer i.mu.Unlock()
	c = i.checks.remember(c)
	switch kept := i.answers.of(c.key); {
	case kept != nil && i.own.isHealthy():
		d.Kept, d.Mirror, d.Outcome = kept, nil, outcomeAsleep
		if c.failsWith(kept.Status()) && i.answers.isRecheckDue() { // a balancer sends nothing but checks until one succeeds
			i.own.NoteWaker(r)
			i.own.wake()
		}
	case !c.recurs:
		i.explainNewCheck(r, c)
	case !c.tooLarge && i.own.Running():
		d.Check, i.checking[r.UID()] = true, c.key
	}
	return d
}

// explainNewCheck tells the operator if a new check wakes the app, or is one of many that keep it awake.
// The caller holds i.mu.
func (i *idleApp) explainNewCheck(r *proxy.Request, c check) {
	const advice = "remove any changing query or Authorization header, and list the path in app.checks"
	i.own.noteWaker(r, "a new health check wakes the app; if that keeps happening, "+advice)
	if !i.warned && i.checks.differsEachTime(c) {
		i.warned = true
		i.own.options.Log.WithField("path", c.path).WithField("user_agent", c.agent).
			Warn("a monitor's health checks differ each time, so each wakes the app or keeps it awake; " + advice)
	}
}

// Observe notes that a request has finished.
func (s *Supervisor) Observe(r *proxy.Request, status int) {
	i := s.idle
	i.mu.Lock()
	defer i.mu.Unlock()
	if key, isCheck := i.checking[r.UID()]; isCheck {
		i.checks.noteStatus(key, status)
		delete(i.checking, r.UID())
	}
}

// checkKey is equal for the requests that may get the same answer.
type checkKey [sha256.Size]byte

// isCheck reports whether a request is a health check by HTTP. isListed says whether its path is in app.checks.
func isCheck(r *proxy.Request, isListed bool) bool {
	return (isListed || r.DeclaresHealthCheck() && !hasHeader(r, "authorization")) && mayBeCheck(r)
}

// keyOf returns the key of a health check with its decision.
func keyOf(r *proxy.Request, d proxy.Decision, isListed bool) checkKey {
	text := fmt.Appendf(nil, "%q", []string{r.Listener(), r.Scheme(), r.Method(), r.Host(), r.Path(), r.RawQuery(), d.Cluster.Name(), d.Path})
	if !isListed { // any client can send a probe's User-Agent, and the app may decide by anything
		return sha256.Sum256(fmt.Appendf(text, "%x", r.Fingerprint()))
	}
	for _, name := range [...]string{
		"host", "user-agent", "authorization",
		"accept", "accept-encoding", "range", "if-none-match", "if-modified-since", // or the client could not use the answer
	} {
		value, _ := r.Header(name)
		text = fmt.Appendf(text, "%q", value)
	}
	return sha256.Sum256(text)
}

// mayBeCheck reports whether a request only reads, and shows no sign of a session or a browser.
func mayBeCheck(r *proxy.Request) bool {
	switch r.Method() {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return !hasHeader(r, "cookie") && !hasHeader(r, "upgrade-insecure-requests")
	}
	return false
}

func hasHeader(r *proxy.Request, name string) bool {
	_, found := r.Header(name)
	return found
}
