package rollout_test

import (
	"sync/atomic"
	"testing"

	"outrider/sidecar/rollout"
)

// cachesByPath remembers a cluster for each path, which depends on the cookie of its first request.
const cachesByPath = `const home = new Map();
function route(req) {
	console.log('routing', req.path);
	if (!home.has(req.path)) home.set(req.path, req.headers.get('cookie') ? 'two' : 'one');
	return home.get(req.path);
}`

func TestReplaysLeaveNoTraceInVersionsThatServe(t *testing.T) {
	const readsPath = `function route(req) { return req.path === '/big' ? 'two' : 'one'; }`
	activate := func(s *site, script string) {
		s.write(script)
		if err := s.Update(rollout.Manual); err != nil {
			s.t.Fatal(err)
		}
	}
	for what, change := range map[string]func(*site){
		"a new version": func(s *site) { activate(s, cachesByPath+"; const other = 1;") },
		"the active version, when a draft is tried": func(s *site) {
			activate(s, cachesByPath+"; const other = 1;")
			if verdict := s.Try([]byte(readsPath)); verdict.Moves.Compared != 1 {
				s.t.Fatalf("the draft was not compared: %+v", verdict)
			}
		},
		"a restored version": func(s *site) {
			if err := s.Rollback(""); err != nil {
				s.t.Fatal(err)
			}
		},
	} {
		t.Run(what, func(t *testing.T) {
			s, request := open(t, cachesByPath), get{path: "/acme", cookie: "region=eu"}
			activate(s, readsPath)
			s.Route(request) // its record lacks the cookie
			change(s)
			if s.log.count("script says") > 0 || len(s.Decisions()) != 1 {
				t.Errorf("one request has left %d decisions, and this log:\n%s", len(s.Decisions()), s.log)
			}
			if got := name(s.Route(request)); got != "two" || s.log.count("script says") != 1 {
				t.Errorf("the request went to %s, want two and one line in the log:\n%s", got, s.log)
			}
		})
	}
}

func TestConfirmingATimeoutRecordsNoDecision(t *testing.T) {
	var busy atomic.Bool
	s, _ := onProbation(t, &busy, longWindow)
	before := len(s.Decisions())
	s.Judge()
	if after := len(s.Decisions()); after != before {
		t.Errorf("the history has grown from %d to %d decisions without a request", before, after)
	}
}
