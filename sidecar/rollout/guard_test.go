package rollout_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/rollout"
)

func guarded(with *rollout.Settings)  { with.Guard = true }
func declared(with *rollout.Settings) { with.Guard, with.DeclaredGuard = true, true }
func asGuard(with *setup)             { guarded(&with.settings) }

// login keeps clients out by a redirect.
const login = `function route(req) {
  if (req.path.startsWith('/some/')) throw new Error('old cookie');
  return req.path === '/in' ? 'one' : { respond: { status: 302, headers: { Location: '/login' } } };
}`

func expectError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got %v, want an error with %q", err, part)
	}
}

func TestGuardHasNoFallbackAndIsReportedAsFailing(t *testing.T) {
	t.Parallel()
	for _, first := range []string{always("one"), guard("/none/")} {
		s := open(t, first, asGuard)
		old, edited := s.Status().Version, s.save(login, guarded)
		if d := s.serve(1, "/some/thing"); !d.Outcome.Failed() || d.Cluster != "" || s.Overdue(from(1, "/")).Cluster != "" {
			t.Errorf("the request passes: %+v", d)
		}
		s.failOften()
		s.expectVersions(edited)
		if a := s.Announcement(); !s.Status().Failing || a.State != rollout.Failing || a.Failure.Version != edited || s.log.count("is failing") != 1 {
			t.Errorf("the announcement is %+v\n%s", a, s.log)
		}
		must(t, s.Rollback(""))
		s.expectVersions(old)
	}
}

func TestMakingAScriptAGuardEndsItsFallbackAndItsAutomaticRollback(t *testing.T) {
	t.Parallel()
	s := open(t, always("one"))
	unguarded, edited := s.Status().Version, s.save(login)
	s.expectVersions(edited, unguarded)
	s.save(login, guarded)
	s.expectVersions(edited)

	s = open(t, always("one"))
	s.save(login)
	s.failOften()
	s.expectVersions(unguarded)
	s.save(login, guarded)
	s.expectVersions(edited)
}

func TestScriptThatIsNoGuardIsRolledBackWhateverItResponds(t *testing.T) {
	t.Parallel()
	s := open(t, always("one"))
	old := s.Status().Version
	s.save(guard("/some/"))
	s.failOften()
	s.expectVersions(old)
}

func TestUnsetSecretRefusesStartAndReloadByName(t *testing.T) {
	t.Parallel()
	for _, env := range []map[string]string{{"SET": "value"}, {"SET": "value", "KEY": ""}} {
		lacks := func(with *setup) { with.settings.Secrets, with.settings.Env = []string{"SET", "KEY"}, env }
		_, err := try(t, always("one"), lacks)
		expectError(t, err, "no value for KEY;")

		s := open(t, always("one"))
		with := setup{settings: s.settings()}
		lacks(&with)
		_, err = s.Prepare(rollout.Configuration{Settings: with.settings, Clusters: oneAndTwo{}}, rollout.Forced)
		expectError(t, err, "no value for KEY;")
	}
}

func TestGuardThatLacksAVariableNamedLikeASecretWarns(t *testing.T) {
	t.Parallel()
	for isGuard, want := range map[bool]int{true: 1, false: 0} {
		s := open(t, guard("/none/"), func(with *setup) {
			with.settings.Guard, with.settings.ListedEnv = isGuard, []string{"ADMIN_KEY", "REGION"}
		})
		if s.log.count("runs without the variable") != want || s.log.count("ADMIN_KEY") != want {
			t.Errorf("the log has:\n%s", s.log)
		}
	}
}

func TestOnlyTheLogNamesAnUnsetSettingOfACredential(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"SESSION_COOKIE_NAME": false, "token_ttl": false, "API_KEY_HEADER": false, "COOKIE_PATH": false, "JWT_EXPIRES_IN": false,
		"ADMIN_KEY": true, "SESSION_SECRET": true, "DOMAIN_TOKEN": true, "AUTH_HEADER": true, "SECRET_PATH": true,
	} {
		s := open(t, guard("/none/"), asGuard, func(with *setup) { with.settings.ListedEnv = []string{name} })
		if got := strings.Join(s.Warnings(), "\n"); strings.Contains(got, name) != want || s.log.count(name) != 1 {
			t.Errorf("%s: the warnings are %q, and the log has:\n%s", name, got, s.log)
		}
	}
}

func TestGuardThatNeedsAnUnsetVariableIsBlockedWhateverTheRecordsLack(t *testing.T) {
	t.Parallel()
	for check, held := range map[string]bool{
		"req.headers.key !== ctx.env.KEY":                          true,
		"req.path === '/admin' && req.headers.key !== ctx.env.KEY": false,
		"req.host === ctx.env.KEY":                                 false,
		"req.headers.key.trim() !== 'sesame'":                      false, // real requests may have the header
	} {
		s := open(t, always("one"), asGuard, func(with *setup) { with.settings.ListedEnv = []string{"KEY"} })
		for i := range 5 {
			s.serve(i, "/")
		}
		s.write("function route(req, ctx) { return " + check + " ? { respond: { status: 401 } } : 'one'; }")
		if err := s.Update(rollout.Manual); held {
			expectError(t, err, "ctx.env.KEY is undefined")
			must(t, s.Update(rollout.Forced))
		} else if err != nil {
			t.Errorf("%s: %v", check, err)
		}
	}
}

func TestFirstVersionIsFailingWhileItFails(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		successes, failures, clients int
		failing, settled             bool
	}{
		"no requests":                 {0, 0, 1, false, true},
		"its only request fails":      {0, 1, 1, false, false},
		"all requests of one client":  {0, 5, 1, true, false},
		"some requests of one client": {20, 10, 1, false, true},
		"some requests of several":    {20, 5, 2, true, false},
		"less than the error rate":    {600, 5, 2, false, true},
	} {
		s := open(t, brokenForSome, func(with *setup) { with.settings.Probation.Window = time.Nanosecond })
		for i := range c.successes {
			s.serve(i, "/")
		}
		for i := range c.failures {
			s.serve(i%c.clients, "/some/thing")
		}
		s.Judge()
		if a := s.Announcement(); (a.State == rollout.Failing) != c.failing || a.Settled != c.settled || s.Status().Failing != c.failing {
			t.Errorf("%s: %+v", name, a)
		}
		for i := range 5 {
			s.serve(i, fmt.Sprint("/", i))
		}
		s.Judge()
		if a := s.Announcement(); a.State != rollout.Active || !a.Settled {
			t.Errorf("%s, after a period without failures: %+v", name, a)
		}
	}
}

func TestProvenVersionIsFailingOnlyIfMostCallsFail(t *testing.T) {
	t.Parallel()
	s := open(t, brokenForSome, func(with *setup) { with.settings.Probation.Window = time.Nanosecond })
	for i := range 1000 {
		s.serve(i, "/")
	}
	for _, successes := range []int{20, 4} {
		s.Judge()
		for i := range successes {
			s.serve(i, "/")
		}
		if s.failOften(); s.Status().Failing != (successes == 4) {
			t.Errorf("5 failures beside %d successes: %+v", successes, s.Announcement())
		}
	}
}

func TestFirstScriptThatNeedsAnUnsetVariableIsBlocked(t *testing.T) {
	t.Parallel()
	var with setup
	s := open(t, "", asGuard, func(set *setup) { with, set.settings.File = *set, "" })
	s.file, with.settings.ListedEnv = with.settings.File, []string{"KEY"}
	s.write("function route(req, ctx) { return req.headers.key === ctx.env.KEY ? 'one' : { respond: { status: 401 } }; }")
	_, err := s.prepareSettings(with.settings, rollout.Automatic)
	expectError(t, err, "ctx.env.KEY is undefined")
}

func TestVersionIsFailingIfItsFallbackFailsTheSameRequests(t *testing.T) {
	t.Parallel()
	s := open(t, brokenForSome)
	s.save(brokenSave(1))
	s.failOften()
	if a := s.Announcement(); a.State != rollout.Failing || a.Failure != (rollout.Failure{}) {
		t.Errorf("%+v", a)
	}
}
