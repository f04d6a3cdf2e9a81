package supervisor

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"outrider/sidecar/process"
	"outrider/sidecar/proxy"
)

// idleApp stops the app when it has had no requests for some time. Health checks do not count.
type idleApp struct {
	own    *Supervisor
	checks ownChecks

	checked atomic.Uint64 // health checks that were forwarded to the app

	mu       sync.Mutex                  // guards the fields below
	checking map[*proxy.Request]struct{} // those that it is answering
	dozing   bool                        // the app is about to be stopped, and gets no further checks
}

func newIdleApp(s *Supervisor) *idleApp {
	i := &idleApp{own: s, checking: make(map[*proxy.Request]struct{})}
	i.checks.paths = s.config.Checks
	return i
}

// idleLooks is the number of looks at the activity within the idle time.
const idleLooks = 20

// run puts the app to sleep whenever it is idle.
func (i *idleApp) run(ctx context.Context) {
	idle := i.own.config.Idle
	look := time.NewTicker(max(idle/idleLooks, time.Millisecond))
	defer look.Stop()
	var seen uint64
	last := time.Now()
	for {
		select {
		case <-look.C:
		case <-ctx.Done():
			return
		}
		requests, active := i.activity()
		if requests != seen || active || i.own.state() != process.Running {
			seen, last = requests, time.Now()
			continue
		}
		if time.Since(last) >= idle {
			i.sleep(ctx, look.C)
			last = time.Now()
		}
	}
}

// activity returns the number of requests to the app so far, and whether one is active.
func (i *idleApp) activity() (requests uint64, active bool) {
	i.mu.Lock()
	inFlight := -int64(len(i.checking)) // first: one that begins now must not hide a request
	i.mu.Unlock()
	for _, b := range i.own.options.Cluster().Backends() {
		requests += b.Counters().Requests.Load()
		inFlight += b.Counters().InFlight.Load()
	}
	return requests - i.checked.Load(), inFlight > 0
}

// sleep stops the app, after asking it once more what it answers to the health checks that it got.
func (i *idleApp) sleep(ctx context.Context, look <-chan time.Time) {
	before, _ := i.activity()
	i.checks.ask(ctx, i.own)
	for until := time.Now().Add(checkAnswerTime); i.doze(true) > 0 && time.Now().Before(until); {
		select { // a check that the stop cuts off would be retried, and wake the app
		case <-look:
		case <-ctx.Done():
			return
		}
	}
	if now, active := i.activity(); now != before || active {
		i.doze(false)
		return
	}
	i.own.command.Sleep()
}

// doze sets whether checks are kept from the app, and returns how many it is still answering.
func (i *idleApp) doze(on bool) int {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.dozing = on
	return len(i.checking)
}

// forward notes a check that goes to the app. It reports false if the app takes none.
func (i *idleApp) forward(check *proxy.Request) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.dozing || i.own.state() != process.Running {
		return false
	}
	i.checked.Add(1)
	i.checking[check] = struct{}{}
	return true
}

// Sleeps reports whether the app is stopped when it is idle. Only then are Router and Observe needed.
func (s *Supervisor) Sleeps() bool { return s != nil && s.idle != nil }

// Router returns next, except that health checks do not wake the app.
func (s *Supervisor) Router(next proxy.Router) proxy.Router { return idleRouter{next, s.idle} }

// idleRouter answers health checks in place of an app that is asleep.
type idleRouter struct {
	proxy.Router
	idle *idleApp
}

// Route implements proxy.Router.
func (r idleRouter) Route(request *proxy.Request) proxy.Decision {
	d := r.Router.Route(request)
	if !request.InTime() {
		return d
	}
	return r.idle.admit(request, d)
}

// Overdue implements proxy.Router.
func (r idleRouter) Overdue(request *proxy.Request) proxy.Decision {
	return r.idle.admit(request, r.Router.Overdue(request))
}

// admit counts a health check for the app, or answers it if the app sleeps. A check for which
// there is no true answer goes on as an ordinary request, and waits for the app.
func (i *idleApp) admit(request *proxy.Request, d proxy.Decision) proxy.Decision {
	if d.Respond != nil || d.Fault != nil || d.Cluster == nil || d.Cluster != i.own.options.Cluster() || !i.checks.recognises(request) {
		return d
	}
	last, remembered := i.checks.remember(request)
	if i.forward(request) || i.own.Ready() != nil {
		return d
	}
	switch {
	case last == nil && remembered && isFromSidecar(request): // it may expect any status and body
		return d
	case last == nil:
		last = defaultAnswer(request)
	case isFailure(last) && i.checks.isRecheckDue():
		i.own.command.Wake() // a balancer sends nothing but checks until one succeeds
	}
	d.Cluster, d.Respond = nil, last
	d.Outcome = "asleep"
	return d
}

// Observe notes that a request has finished.
func (s *Supervisor) Observe(r *proxy.Request) {
	s.idle.mu.Lock()
	defer s.idle.mu.Unlock()
	delete(s.idle.checking, r)
}
