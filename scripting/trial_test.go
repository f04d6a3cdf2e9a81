package scripting

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
)

const countsCalls = `
let calls = 0;
function route() {
  console.log('called');
  return { respond: { status: 200, body: String(++calls) } };
}`

func loadTrial(t *testing.T, code string, change ...func(*Options)) *Trial {
	t.Helper()
	o := options(nil, newTestClusters())
	for _, c := range change {
		c(&o)
	}
	trial, err := LoadTrial(Source{Name: "route.js", Code: []byte(code)}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(trial.Close)
	return trial
}

func TestATrialLeavesNoTraceInTheScriptThatServes(t *testing.T) {
	reported := 0
	s := load(t, countsCalls, func(o *Options) { o.Workers, o.OnCall = 1, func(*Inputs, Decision) { reported++ } })
	s.logs.Reset()
	trial := s.NewTrial()
	defer trial.Close()
	for _, want := range []string{"1", "2", "3"} {
		if d := trial.Decide(get("/"), CallOptions{}); d.Respond == nil || d.Respond.Body != want {
			t.Fatalf("call %s in the trial: %+v", want, d)
		}
	}
	if reported != 0 || s.messages() != "" || trial.Version() != s.Version() {
		t.Errorf("version %s of %s has reported %d calls, and logged %q", trial.Version(), s.Version(), reported, s.messages())
	}
	if got := s.eval(t, get("/")); got != "1" || reported != 1 {
		t.Errorf("the script counts %s calls, and has reported %d", got, reported)
	}
}

func TestATrialOfABrokenScriptCannotBeLoaded(t *testing.T) {
	trial, err := LoadTrial(Source{Name: "route.js", Code: []byte("\nfunction route( {")}, options(nil, newTestClusters()))
	if trial != nil || err == nil || !strings.Contains(err.Error(), "route.js:2:") {
		t.Errorf("got %v, %v", trial, err)
	}
}

func TestATrialFailsIfItsTopLevelCodeDoes(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		s := load(t, "if (new Date().getFullYear() > 2000) throw new Error('too late');"+countsCalls)
		defer s.Close()
		pass(2 * 365 * 24 * time.Hour)
		trial := s.NewTrial()
		defer trial.Close()
		if d := trial.Decide(get("/"), CallOptions{}); d.Outcome != Exception || !strings.Contains(fmt.Sprint(d.Err), "too late") {
			t.Errorf("got %+v", d)
		}
	})
}

func TestATrialGetsANewRuntimeAfterATimeout(t *testing.T) {
	trial := loadTrial(t, "function route(req) { while (req.path === '/endless'); return 'one'; }", endsSoon)
	if d := trial.Decide(get("/endless"), CallOptions{}); d.Outcome != Timeout {
		t.Fatalf("got %+v, want a timeout", d)
	}
	if d := trial.Decide(get("/"), CallOptions{}); d.Cluster != "one" {
		t.Errorf("after the timeout: %+v", d)
	}
}

func TestATrialObservesThePathsOfOneCall(t *testing.T) {
	trial := loadTrial(t, `function route(req, ctx) {
  if (req.pathIn('/api')) return 'one';
  if (req.pathIn('/hook/' + ctx.env.API_KEY) || req.path.startsWith('/admin')) return 'two';
  return 'three';
}`, func(o *Options) { o.Env, o.Secrets = map[string]string{"API_KEY": "madeup"}, []string{"API_KEY"} })
	for _, row := range []struct {
		path, cluster string
		prefixes      []Prefix
	}{
		{"/", "three", []Prefix{{Path: "/api"}, {Path: "/hook/madeup", Secret: true}}},
		{"/api/x", "one", []Prefix{{Path: "/api"}}},
	} {
		o := trial.Observe(get(row.path), CallOptions{})
		if o.Decision.Cluster != row.cluster || !slices.Equal(o.Prefixes, row.prefixes) || !slices.Contains(o.Compared, Prefix{Path: "/admin"}) || o.Unfinished != nil {
			t.Errorf("%s: %+v", row.path, o)
		}
	}
}

func TestATrialObservesAsyncCodeThatAGuardLeavesBehind(t *testing.T) {
	trial := loadTrial(t, `async function check() { await null; }
function route(req) {
  check();
  return req.headers.get('authorization') ? 'one' : { respond: { status: 401 } };
}`, asGuard)
	if o := trial.Observe(get("/"), CallOptions{}); o.Unfinished == nil || !strings.Contains(o.Unfinished.Error(), "route.js:") {
		t.Errorf("got %+v", o)
	}
}
