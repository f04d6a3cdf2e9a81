package rollout_test

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/rollout"
)

const (
	failsTest   = "route.test.yaml"
	unbundled   = "SyntaxError"
	usesPrefix  = "return req.path.startsWith(ctx.env.BETA) ? 'two' : 'one';"
	needsHeader = "if (req.headers.get('x-a').trim()) return 'two';"
)

func throwsAlways(d *deployment) {
	d.write("function route(req, ctx) { return ctx.data.none.cluster; }")
}

func TestStartRefusesWhatAReloadRefuses(t *testing.T) {
	t.Parallel()
	play(t, map[string][]step{
		"a test beside the script":                     {refuseIf(misspeltAdmin), listing("KEY=k1", ""), testCase(adminIsClosed), starts("tests: []")},
		"a cluster that is not there":                  {routeWith("return key ? 'two' : 'one';"), removesClusterTwo, starts("add that cluster")},
		"every request fails":                          {noGuard, routeWith("return req.pth.trim();"), starts("every request fails")},
		"every call throws":                            {noGuard, keyList(""), routeWith("return 'one';"), starts(""), throwsAlways, reloads("every request fails"), keyList("1"), starts("every request fails")},
		"only a call without a healthy backend throws": {routeWith("if (!ctx.clusters.one.healthy) throw 1; return 'one';"), starts("")},
		"only a call without a token throws": {
			func(d *deployment) { d.with.Tokens = []string{"user"} },
			func(d *deployment) {
				d.write("function route(req) { return req.token('user').admin ? 'two' : 'one'; }")
			}, starts(""),
		},
		"a guard needs a variable": {listing("", "BETA"), routeWith(usesPrefix), starts("script.guard: false"), noGuard, starts("")},
		"a reload needs it too":    {listing("", "BETA"), routeWith(""), starts(""), routeWith(usesPrefix), reloads("BETA")},
		"but no edit of what is already missing": {
			routeWith("return key ? 'two' : 'one';"), starts(""), removesClusterTwo, forces(""), routeWith("return key === 'b' ? 'two' : 'one';"), reloads(""),
		},
		"only one stage asks": {listing("", "SSO"), refuseIf("ctx.env.SSO && !req.token('sso')"), starts(""), gets("/", "", "one")},
	})
}

func TestCheckWithoutAnyVariableAcceptsAGuardThatNeedsOne(t *testing.T) {
	t.Parallel()
	for stage, isAccepted := range map[string]bool{"": true, "production": false} {
		_, err := try(t, "function route(req, ctx) { "+usesPrefix+" }", asGuard, func(with *setup) {
			with.options.Check, with.settings.ListedEnv = true, []string{"BETA", "STAGE"}
			if stage != "" {
				with.settings.Env = map[string]string{"STAGE": stage}
			}
		})
		if (err == nil) != isAccepted {
			t.Errorf("with the stage %q: %v", stage, err)
		}
	}
}

// unchanged has the stories of a sidecar that stops although its files would not start, or not serve as before. Each
// ends with the step that shows what serves.
func unchanged() map[string][]step {
	return map[string][]step{
		"a refused edit": {
			listing("KEY=k1", ""), refuseIf(adminNeedsKey), testCase(adminIsClosed), starts(""),
			refuseIf(misspeltAdmin), reloads(failsTest), gets("/admin", "", "401"),
		},
		"an edit that does not load": {refuseIf("!key"), starts(""), routeWith("("), reloads(unbundled), gets("/", "", "401")},
		"a blocked edit": {
			routeWith("return req.headers.get('x-a') ? 'two' : 'one';"), starts(""), traffic,
			routeWith(needsHeader + " return 'one';"), reloads("would fail"), gets("/", "", "one"),
		},
		"a forced revocation": {
			keyList(`"k1"`), refuseIf(unknownKey), testCase(k1GetsIn), starts(""), keyList(`"k2"`), forces(""), gets("/", "k1", "401"),
		},
		"data that does not load": {keyList(`"k1"`), refuseIf(unknownKey), starts(""), keyList(`"`), reloads("keys.json"), gets("/", "k1", "one")},
		"an outdated test":        {refuseIf("!key"), starts(""), testCase(reportsIsOpen), reloads(""), gets("/", "", "401")},
		"a rollback":              {refuseIf("!key"), starts(""), refuseIf("key"), reloads(""), rollsBack(""), gets("/", "", "401")},
		"a forced removal of a cluster": {
			routeWith("return key ? 'two' : 'one';"), starts(""), removesClusterTwo, forces(""), gets("/", "", "one"),
		},
	}
}

func TestUnchangedSidecarContinuesWithItsVersion(t *testing.T) {
	t.Parallel()
	stories := make(map[string][]step)
	for name, steps := range unchanged() {
		serves := steps[len(steps)-1]
		stories[name] = slices.Concat(steps, []step{starts(""), serves, starts(""), serves})
		stories[name+", across the upgrade"] = slices.Concat(steps, []step{withoutVerdict, starts(""), serves, starts(""), serves})
	}
	play(t, stories)
}

func TestStoredVersionReplacesCodeThatWasAlreadyRefused(t *testing.T) {
	t.Parallel()
	refused := func(then ...step) []step { return append(unchanged()["a refused edit"], then...) }
	play(t, map[string][]step{
		"a new password, twice": refused(
			listing("KEY=k2", ""), starts(""), listing("KEY=k3", ""), starts(""),
			gets("/admin", "k1", "401"), gets("/admin", "k3", "one"), reportsFault(failsTest)),
		"an upgrade, and then a new password": refused(withoutVerdict, starts(""), listing("KEY=k2", ""), starts(""), gets("/admin", "k2", "one")),
		"not with another variable":           refused(listing("KEY=k1", "NEW=1"), starts(failsTest)),
		"not with one at the upgrade":         refused(withoutVerdict, listing("KEY=k1", "NEW=1"), starts(failsTest)),
		"not with other code":                 refused(refuseIf(misspeltAdmin, "console.log(1);"), starts(failsTest)),
		"not with a new listener":             refused(addsListener, reloads("is new"), starts("may not protect it")),
		"not without its cluster": {
			routeWith("return key ? 'two' : 'one';"), starts(""), routeWith("("), reloads(unbundled), removesClusterTwo, starts("add that cluster"),
		},
		"a blocked script under a new path": {
			routeWith("return req.headers.get('x-a') ? 'two' : 'one';"), starts(""), traffic,
			func(d *deployment) { d.file = filepath.Join(d.dir, "next.js"); d.with.File = d.file },
			routeWith(needsHeader + " return 'one';"), reloads("would fail"), starts(""), gets("/", "", "one"),
			reportsFault("blocked before the restart"),
		},
	})
}

func TestDeploymentByRestartAppliesOrFails(t *testing.T) {
	t.Parallel()
	play(t, map[string][]step{
		"an outdated test": {
			refuseIf("req.pathIn('/admin')"), testCase(reportsIsOpen), starts(""), refuseIf("!key"), starts(failsTest), starts(failsTest),
			testCase(adminIsClosed), starts(""), gets("/reports", "", "401"),
		},
		"a key that a test uses is revoked": {keyList(`"k1"`), refuseIf(unknownKey), testCase(k1GetsIn), starts(""), keyList(`"k2"`), starts(failsTest)},
		"a key is revoked in a refused deployment": {
			keyList(`"k1"`), refuseIf(unknownKey), starts(""), routeWith("("), reloads(unbundled), keyList(`"k2"`), starts(unbundled),
		},
		"a key is revoked after a rollback": {
			keyList(`"k1"`), refuseIf(unknownKey), starts(""), refuseIf("!key"), reloads(""), rollsBack(""),
			keyList(`"k2"`), starts(""), gets("/", "k1", "401"), keyList(`"`), starts("would not get the new keys.json"),
		},
		"a wrong value": {
			listing("", "AREA=/admin"), refuseIf("req.pathIn(ctx.env.AREA)"), testCase(adminIsClosed), starts(""),
			listing("", "AREA=/amdin"), reloads(failsTest), starts(failsTest),
		},
		"an optional variable is listed": {
			routeWith("return 'one';"), starts(""), routeWith("return ctx.env.TO ?? 'two';"), reloads("TO"),
			listing("", "TO"), starts(""), gets("/", "", "two"),
		},
		"a corrected value": {
			listing("", "AREA=/amdin"), refuseIf("req.pathIn('/admin')"), testCase(adminIsClosed), starts(""),
			refuseIf("req.pathIn(ctx.env.AREA) && key !== 'k2'"), reloads(failsTest),
			listing("", "AREA=/admin"), starts(""), gets("/admin", "k2", "one"),
		},
		"the secret that new code has waited for": {
			refuseIf("req.pathIn('/admin')"), starts(""), listing("KEY", ""), refuseIf("key !== ctx.env.KEY"), reloads("no value"),
			listing("KEY=k1", ""), starts(""), gets("/", "", "401"),
		},
		"a guard that cannot be bundled": {routeWith("return 'one';"), starts(""), routeWith("("), starts(unbundled)},
		"another such guard":             {routeWith("return 'one';"), starts(""), routeWith("("), reloads(unbundled), routeWith("(("), starts(unbundled)},
		"only a router outlasts that":    {noGuard, routeWith("return 'one';"), starts(""), routeWith("("), starts(""), reportsFault(unbundled)},
		"but not a failed test":          {noGuard, routeWith("return 'one';"), testCase(reportsIsOpen), starts(""), routeWith("return 'two';"), starts(failsTest)},
		"a router that now needs a variable, at the upgrade": {
			noGuard, listing("", "BETA"), routeWith(usesPrefix), starts(""), withoutVerdict, defaultGuard, starts("script.guard: false"),
		},
	})
}

func TestAutomaticRollbackEndsWhenTheUserMakesTheScriptAGuard(t *testing.T) {
	t.Parallel()
	rolledBack := func(then ...step) []step {
		return append([]step{noGuard, routeWith("return 'one';"), starts(""), refuseIf("req.path === '/'", throws), reloads(""), traffic}, then...)
	}
	stays, ends := gets("/", "", "one"), gets("/", "", "401")
	play(t, map[string][]step{
		"a restart":                  rolledBack(starts(""), stays),
		"guard: false is removed":    rolledBack(defaultGuard, starts(""), ends),
		"the upgrade alone":          rolledBack(withoutVerdict, defaultGuard, starts(""), stays, starts(""), stays),
		"declared after the upgrade": rolledBack(withoutVerdict, defaultGuard, starts(""), declaredGuard, reloadsAs(rollout.Automatic, ""), ends),
		"removed after the upgrade":  rolledBack(withoutVerdict, starts(""), stays, defaultGuard, starts(""), ends),
	})
}

func TestOnlyAStoredGuardRunsWithACheckThatNeverRefuses(t *testing.T) {
	t.Parallel()
	const never = "never refuses"
	mistaken := refuseIf("req.headers.get('x-key') === undefined")
	play(t, map[string][]step{
		"a start":  {mistaken, starts(never)},
		"a reload": {refuseIf("!key"), starts(""), mistaken, forces(never), gets("/", "", "401")},
		"the upgrade": {
			noGuard, mistaken, starts(""), withoutVerdict, defaultGuard, starts(""), starts(""), reportsFault(""),
			func(d *deployment) {
				d.expectResult(errors.New(strings.Join(d.Warnings(), "\n")), "is never undefined")
			},
		},
	})
}

func TestGuardThatNamesAnUnlistedVariableNeverLoads(t *testing.T) {
	t.Parallel()
	play(t, map[string][]step{
		"at a start": {refuseIf("!key", readsFlag), starts("DEBUG"), listing("", "DEBUG"), starts("")},
		"at a forced reload": {
			listing("KEY=k1", ""), refuseIf(optionalKey), starts(""), listing("NEW=k1", ""), forces("KEY"), gets("/", "", "401"), starts("KEY"),
		},
		"at a rollback": {
			listing("KEY=k1", ""), refuseIf(optionalKey), starts(""), listing("NEW=k1", ""), refuseIf(optionalNewKey), starts(""),
			rollsBack("KEY"), rollsBackToFirst("KEY"), gets("/", "", "401"), listing("NEW=k1", "KEY"), reloads(""), rollsBackToFirst(""),
		},
		"as the stored version": {
			listing("", "KEY=k1"), refuseIf(optionalKey), starts(""), listing("", ""), routeWith("("), reloads("KEY"), starts(unbundled),
		},
		"nor does a script with secrets": {noGuard, listing("KEY=k1", ""), routeWith(usesKey), starts(""), routeWith(usesNewKey), forces("NEW")},
		"but another script does":        {noGuard, listing("KEY=k1", ""), routeWith(usesKey), starts(""), listing("", ""), reloads(""), gets("/", "", "two")},
		"unless it newly compares it":    {noGuard, routeWith(""), starts(""), refuseIf("key !== ctx.env.KEY"), reloads("blocked"), forces("")},
	})
}

func listensOn(names ...string) step { return func(d *deployment) { d.with.ListenerNames = names } }

func TestAGuardIsRefusedIfItsListenerIsMissing(t *testing.T) {
	t.Parallel()
	const adminOnIn, refused = "req.listener === 'in' && req.pathIn('/admin')", `out of /admin only on the listener "in"`
	play(t, map[string][]step{
		"at a start":              {listensOn("main"), refuseIf(adminOnIn), starts(refused), noGuard, starts("")},
		"after an edit":           {listensOn("main"), routeWith("return 'one';"), starts(""), refuseIf(adminOnIn), forces(refused)},
		"after a rename":          {listensOn("in"), refuseIf(adminOnIn), starts(""), listensOn("web"), forces(refused), starts(refused)},
		"all are named":           {listensOn("main"), refuseIf(adminOnIn, "if (req.listener === 'main') return 'two';"), starts("")},
		"refused here too":        {listensOn("main"), refuseIf(adminOnIn + " || !key"), starts("")},
		"it only routes":          {listensOn("main"), routeWith("return req.listener === 'in' ? 'two' : 'one';"), starts("")},
		"for the app's own calls": {listensOn("main"), refuseIf("req.listener === 'out'"), starts("")},
		"a redirect to HTTPS": {
			listensOn("main"), routeWith("return req.listener === 'http' ? { respond: { status: 302, headers: { Location: 'https://a' + req.path } } } : 'one';"), starts(""),
		},
	})
}

func TestAMissingTokenStopsAStartIfTheHomePageNeedsIt(t *testing.T) {
	t.Parallel()
	play(t, map[string][]step{
		"after a branch": {listensOn("main"), refuseIf("req.listener !== 'out' && !req.token('user')"), starts("GET / fails")},
		"elsewhere":      {listensOn("main"), refuseIf("req.pathIn('/account') && !req.token('user')"), starts("")},
	})
}
