package rollout_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"outrider/integration/testkit/program"
	"outrider/scripting/cases"
)

func withSecret(with *setup) { with.settings.Env = map[string]string{"API_KEY": "madeup-key"} }

func mustBeHashed(t *testing.T, shown ...any) {
	t.Helper()
	if text := fmt.Sprint(shown...); strings.Contains(text, "madeup") || !strings.Contains(text, "hash:") {
		t.Error(text)
	}
}

func TestTheErrorOfACallHasNoCredentials(t *testing.T) {
	t.Parallel()
	for _, records := range []int{0, 10} {
		for _, code := range []string{"throw new Error(req.cookies.sid + ' ' + ctx.env.API_KEY)", "return req.cookies.sid"} {
			s := open(t, "function route(req, ctx) { "+code+" }", withSecret, func(with *setup) { with.settings.Record = records })
			mustBeHashed(t, s.Route(get{path: "/", cookie: "sid=madeup-session"}).Err, s.log)
		}
	}
}

func TestTheSamplesOfAShadowHaveNoSecrets(t *testing.T) {
	t.Parallel()
	_, option := withShadow(t, always("two"))
	s := open(t, always("one"), option, withSecret).watched()
	s.awaitShadow("")
	s.decides("/hook/madeup-key")
	s.await("the request moves", func() bool { return s.ShadowCounts().Moved.Load() == 1 })
	mustBeHashed(t, s.Status().Shadow.Moves.Samples)
}

func TestAVersionThatFailsItsTestsShowsNoSecrets(t *testing.T) {
	t.Parallel()
	table := filepath.Join(t.TempDir(), "route.test.yaml")
	must(t, program.Save(table, []byte("- { request: GET /, expect: { cluster: one, path: /a } }")))
	_, err := try(t, "function route(req, ctx) { return { cluster: 'one', path: '/' + ctx.env.API_KEY } }", withSecret, func(with *setup) {
		with.settings.Tests, with.settings.Clusters = []string{table}, []cases.Cluster{{Name: "one", Backends: []string{"a:1"}}}
	})
	mustBeHashed(t, err)
}

func TestDeclaredSecretIsMaskedWhateverItsName(t *testing.T) {
	t.Parallel()
	s := open(t, "function route(req, ctx) { console.log(ctx.env, encodeURIComponent(ctx.env.WORD)); if (req.path) throw new Error(ctx.env.WORD) }", func(with *setup) {
		with.settings.Env, with.settings.Secrets = map[string]string{"WORD": "madeup/"}, []string{"WORD"}
	})
	mustBeHashed(t, s.Route(get{path: "/"}).Err, s.log, s.Decisions(), s.Mask("/madeup/"))
	if s.log.count("script says") != 1 {
		t.Errorf("the log has:\n%s", s.log)
	}
}
