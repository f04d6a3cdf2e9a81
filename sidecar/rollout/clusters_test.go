package rollout_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/sidecar/rollout"
)

// While a reload is prepared, the clusters that it removes still exist.
func TestAReloadChecksTheScriptAgainstTheNewClusters(t *testing.T) {
	t.Parallel()
	s := open(t, "function route(req, ctx) { return ctx.ask('two', {}).status === 200 ? 'one' : null; }")
	settings := s.settings()
	settings.Clusters = []cases.Cluster{{Name: "one"}}
	candidate, err := s.prepareSettings(settings, rollout.Automatic)
	if err == nil {
		candidate.Drop()
		t.Fatal("accepted without the cluster that every request asks")
	}
	if !strings.Contains(err.Error(), `there is no cluster "two"`) {
		t.Error(err)
	}

	s.write(always("one"))
	if candidate, err = s.prepareSettings(settings, rollout.Automatic); err != nil {
		t.Fatal(err)
	}
	candidate.Drop()
}

// named are healthy clusters.
type named []string

func (n named) Names() []string { return n }

func (named) Load(string) scripting.ClusterLoad { return scripting.ClusterLoad{} }

func (n named) Health(name string) (healthy, total int, ok bool) {
	return 1, 1, slices.Contains(n, name)
}

// configure activates the files with these clusters, and returns why a part of that was refused.
func (s *site) configure(mode rollout.Mode, clusters ...string) error {
	settings := s.settings()
	for _, name := range clusters {
		settings.Clusters = append(settings.Clusters, cases.Cluster{Name: name})
	}
	candidate, err := s.Prepare(rollout.Configuration{Settings: settings, Clusters: named(clusters)}, mode)
	if err != nil {
		return err
	}
	candidate.Activate()
	return candidate.Refused()
}

// byPath sends a request to the cluster that its path names.
const byPath = "function route(req) { return req.path.slice(1) || 'one'; }"

func TestChangeIsBlockedWhileItNewlyNeedsWhatTheConfigurationLacks(t *testing.T) {
	t.Parallel()
	const table = "const to = { '/two': '%s' }; function route(req) { return to[req.path] ?? 'one'; }"
	const optional = "function route(req, ctx) { return ctx.env.KEY ? { respond: { status: 401 } } : 'one'; }"
	const secret = "function route(req) { return req.cookies.get('session') === 'a-long-secret' ? req.path.slice(1) : 'one'; }"
	for name, c := range map[string]struct {
		before, after string
		clusters      []string
		want          string // in the refusal; "" for none
	}{
		"literal name":               {always("one"), always("three"), []string{"one", "two"}, `route.js:1:27: route returns "three"`},
		"literal name, removed":      {always("two"), always("two"), []string{"one"}, `route.js:1:27: route returns "two"`},
		"literal name, also added":   {always("two"), always("three"), []string{"one", "three"}, ""},
		"subrequest":                 {always("one"), "function route(req, ctx) { if (req.path === '/x') ctx.ask('auth'); return 'one'; }", []string{"one"}, `there is no cluster "auth"`},
		"token":                      {always("one"), "function route(req) { if (req.path === '/x') req.token('users'); return 'one'; }", []string{"one"}, "the configuration has no tokens"},
		"compared variable":          {always("one"), "function route(req, ctx) { return req.path === '/x' && req.headers.get('k') !== ctx.env.KEY ? { respond: { status: 401 } } : 'one'; }", []string{"one"}, "ctx.env.KEY is undefined"},
		"variable of a login":        {always("one"), "function route(req, ctx) { return req.cookies.key === ctx.env.KEY ? 'one' : { respond: { status: 302 } }; }", []string{"one"}, "ctx.env.KEY is undefined"},
		"variable already unlisted":  {optional, optional + "// edited", []string{"one"}, ""},
		"other variable":             {always("one"), "function route(req, ctx) { return ctx.env.TO ?? 'one'; }", []string{"one"}, ""},
		"computed name":              {fmt.Sprintf(table, "two"), fmt.Sprintf(table, "three"), []string{"one", "two"}, `/two needs "three"`},
		"computed name, removed":     {byPath, byPath, []string{"one"}, `/two needs "two"`},
		"computed name, not in use":  {byPath, byPath + "// edited", []string{"one", "two"}, ""},
		"request is not repeatable":  {secret, secret, []string{"one"}, `/two needs "two"`},
		"script checks for the name": {"function route(req, ctx) { return Object.keys(ctx.clusters).pop(); }", "", []string{"one"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, c.before)
			for _, path := range []string{"/", "/", "/", "/", "/two", "/nonsense"} {
				s.Route(get{path: path, cookie: "session=a-long-secret"})
			}
			s.write(cmp.Or(c.after, c.before))
			err := s.configure(rollout.Manual, c.clusters...)
			if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "blocked")) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			must(t, s.configure(rollout.Forced, c.clusters...))
			must(t, s.configure(rollout.Automatic, append(c.clusters, "unrelated")...))
		})
	}
}

func TestRollbackForAMissingClusterEndsWhenItAppears(t *testing.T) {
	t.Parallel()
	keeps := keepsIn(t)
	s := open(t, always("one"), keeps)
	good := s.Status().Version
	s.write(byPath)
	must(t, s.Update(rollout.Automatic))
	edited := s.Status().Version
	for i := range 5 {
		s.serve(i, "/three")
	}
	s.Judge()
	s.expectVersions(good)
	if err := s.configure(rollout.Automatic, "one", "two", "four"); err == nil || !strings.Contains(err.Error(), "until the missing cluster appears") {
		t.Errorf("another cluster: %v", err)
	}
	open(t, byPath, keeps).expectVersions(good)
	must(t, s.configure(rollout.Automatic, "one", "two", "three"))
	s.expectVersions(edited, good)
}

func TestVersionThatNeedsARemovedClusterIsNotRestored(t *testing.T) {
	t.Parallel()
	s := open(t, "function route(req) { return req.path === '/' ? 'two' : 'one'; }")
	old := s.Status().Version
	s.write(strings.Replace(brokenForSome, "'two'", "'three'", 1))
	must(t, s.configure(rollout.Automatic, "one", "three"))
	renamed := s.Status().Version
	s.failOften()
	s.expectVersions(renamed, old)
	if err := s.Rollback(""); err == nil || !strings.Contains(err.Error(), `route returns "two"`) {
		t.Errorf("a rollback by hand: %v", err)
	}
	must(t, s.Rollback(old))
}

func TestAutomaticRollbackEndsWhenTheScriptGetsAnotherVariable(t *testing.T) {
	t.Parallel()
	s := open(t, always("one"))
	good, edited := s.Status().Version, s.save("function route(req, ctx) { return req.path === '/' ? 'one' : ctx.env.TO.trim(); }")
	s.failOften()
	s.reload(func(with *rollout.Settings) { with.Timeout *= 2 })
	s.expectVersions(good)
	s.reload(func(with *rollout.Settings) { with.Env = map[string]string{"TO": "two"} })
	s.expectVersions(edited, good)
}

func TestConfigurationUnderWhichMostRequestsWouldFailIsBlocked(t *testing.T) {
	t.Parallel()
	s := open(t, "function route() { return null; }", func(with *setup) { with.settings.DefaultCluster = "one" })
	for range 3 {
		s.decides("/")
	}
	if err := s.configure(rollout.Manual, "one"); err == nil || !strings.Contains(err.Error(), "3 of the last 3 requests would fail") {
		t.Errorf("without default_cluster: %v", err)
	}
	must(t, s.configure(rollout.Forced, "one"))
}

func TestVersionThatWouldFailMoreRequestsIsNotRestored(t *testing.T) {
	t.Parallel()
	s := open(t, "function route(req, ctx) { return req.path === '/' ? ctx.env.OLD.trim() : 'one'; }", func(with *setup) { with.settings.Env = map[string]string{"OLD": "one"} })
	old := s.Status().Version
	s.write(brokenForSome)
	must(t, s.configure(rollout.Automatic, "one", "two"))
	edited := s.Status().Version
	for range 10 {
		s.serve(1, "/")
	}
	s.failOften()
	s.expectVersions(edited, old)
	if err := s.Rollback(""); err == nil || !strings.Contains(err.Error(), "it would fail on 10 of") {
		t.Errorf("a rollback by hand: %v", err)
	}
}

func TestVersionThatWouldFailFewerRequestsIsRestored(t *testing.T) {
	t.Parallel()
	s := open(t, "function route(req) { return req.path === '/new' ? 7 : 'one'; }")
	old := s.Status().Version
	s.write(brokenForSome)
	must(t, s.Update(rollout.Automatic))
	for range 3 {
		s.serve(1, "/new")
	}
	s.failOften()
	if now := s.Status().Version; now != old {
		t.Errorf("%s is active, want %s\n%s", now, old, s.log)
	}
}
