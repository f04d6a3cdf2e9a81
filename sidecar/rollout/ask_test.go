package rollout_test

import (
	"slices"
	"strings"
	"testing"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
	"outrider/sidecar/rollout"
)

const twoReturns = `function route(req) {
  if (req.path === '/a') return 'one';
  return 'two';
}`

func withBothClusters(with *setup) {
	with.settings.Clusters = []cases.Cluster{{Name: "one", Backends: []string{"a:1"}}, {Name: "two", Backends: []string{"b:1"}}}
}

func (s *site) ask(r get, replies map[string]string) *rollout.Answer {
	s.t.Helper()
	a, err := s.Ask(r, replies)
	must(s.t, err)
	return a
}

// recorded routes a request, and returns the record of its decision.
func (s *site) recorded(r get) *record.Entry {
	s.t.Helper()
	s.Route(r)
	e, ok := s.Decision("id")
	if !ok {
		s.t.Fatal("the decision is not recorded")
	}
	return &e
}

func TestAnAnswerNamesItsReturnStatementAndIsNotRecorded(t *testing.T) {
	t.Parallel()
	s := open(t, twoReturns, withBothClusters)
	for path, want := range map[string][2]string{"/a": {"one", "route.js:2:26"}, "/b": {"two", "route.js:3:3"}} {
		a := s.ask(get{path: path}, nil)
		if a.Decision.Cluster != want[0] || !strings.HasSuffix(a.Place, want[1]) || a.Version != s.Status().Version || a.Trace == nil {
			t.Errorf("%s: %+v, want %q", path, a, want)
		}
	}
	if recorded := s.Decisions(); len(recorded) > 0 {
		t.Errorf("recorded: %+v", recorded)
	}
}

func TestBothRunsOfAnAnswerDrawTheSameRandomNumbers(t *testing.T) {
	t.Parallel()
	s := open(t, strings.Replace(twoReturns, "req.path === '/a'", "Math.random() < .5", 1), withBothClusters)
	for range 20 {
		if a := s.ask(get{path: "/"}, nil); (a.Decision.Cluster == "one") != strings.Contains(a.Place, "route.js:2:") {
			t.Fatalf("%s is said to come from %s", a.Decision.Cluster, a.Place)
		}
	}
}

func TestAnAnswerShowsNoCredentials(t *testing.T) {
	t.Parallel()
	s := open(t, `function route(req, ctx) {
  console.log(req.cookies.sid, ctx.env.API_KEY);
  return { cluster: 'one', path: '/' + ctx.env.API_KEY, hashKey: req.cookies.sid };
}`, withBothClusters, withSecret)
	a := s.ask(get{path: "/", cookie: "sid=madeup-session"}, nil)
	for _, shown := range []any{a.Shown.Path, a.Shown.HashKey, a.Said, a.Read} {
		mustBeHashed(t, shown)
	}
	if a.Decision.Path != "/madeup-key" || s.log.count("script says") > 0 {
		t.Errorf("the decision has the path %q, and the log:\n%s", a.Decision.Path, s.log)
	}
}

func TestRepliesAnswerTheSubrequestsOfAnAnswer(t *testing.T) {
	t.Parallel()
	s := open(t, "function route(req, ctx) { return ctx.ask('two', { path: '/auth' }).status === 200 ? 'one' : 'two'; }", withBothClusters)
	got := []string{
		s.ask(get{path: "/"}, nil).Decision.Cluster,
		s.ask(get{path: "/"}, map[string]string{"two": scripting.NewAnswer(401, nil, nil)}).Decision.Cluster,
	}
	if !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("without and with a refusal: %q", got)
	}
}

func TestABrokenScriptGivesNoAnswer(t *testing.T) {
	t.Parallel()
	broken := cases.Subject{Source: scripting.Source{Name: "route.js", Code: []byte("function route( {")}}
	if a, err := rollout.Ask(broken, get{path: "/"}, scripting.CallOptions{}); a != nil || err == nil || !strings.Contains(err.Error(), "route.js:1:") {
		t.Errorf("got %+v, %v", a, err)
	}
}

func TestARecordedDecisionIsRetracedInItsOwnVersion(t *testing.T) {
	t.Parallel()
	s := open(t, twoReturns, withBothClusters)
	e := s.recorded(get{path: "/b"})
	s.write("\n\n" + twoReturns)
	must(t, s.Update(rollout.Manual))
	if got := s.Retrace(e).Place; !strings.HasSuffix(got, "route.js:3:3") {
		t.Errorf("the place is %q", got)
	}
	otherResult, otherVersion := *e, *e
	otherResult.Decision.Cluster, otherVersion.Version = "one", "unknown"
	if a, b := s.Retrace(&otherResult).Place, s.Retrace(&otherVersion).Place; a != "" || b != "" {
		t.Errorf("another result has the place %q, and another version %q", a, b)
	}
}

func TestADecisionWithACredentialInItsRuleIsRetraced(t *testing.T) {
	t.Parallel()
	s := open(t, "function route(req) { return { cluster: 'one', rule: 'user ' + req.cookies.sid }; }", withBothClusters)
	e := s.recorded(get{path: "/", cookie: "sid=madeup-session"})
	mustBeHashed(t, e.Decision.Rule)
	if got := s.Retrace(e); !strings.HasSuffix(got.Place, "route.js:1:23") || got.Decision != e.Decision {
		t.Errorf("got %+v", got)
	}
}
