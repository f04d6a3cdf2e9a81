package rollout_test

import (
	"fmt"
	"strings"
	"testing"

	"outrider/sidecar/rollout"
)

// keyed returns a guard that admits the session cookies in ctx.data.keys, and then returns an expression.
func keyed(result string) string {
	return `function route(req, ctx) {
  return ctx.data.keys.includes(req.cookies.get('session')) ? ` + result + ` : { respond: { status: 401 } };
}`
}

const (
	bothKeys = `{ "keys": ["kept-key", "removed-key"], "old": ["one"] }`
	oneKey   = `{ "keys": ["kept-key"], "old": ["one"] }`
)

// A keyedSite has a script of keyed, and records its decisions.
type keyedSite struct {
	*site

	writeData func(text string)
	setup     func(*setup)
}

func openKeyed(t *testing.T, result string) *keyedSite {
	write, option := withData(t)
	write(bothKeys)
	keeps := keepsIn(t)
	s := &keyedSite{writeData: write, setup: func(with *setup) {
		option(with)
		keeps(with)
		with.settings.Record = 100
	}}
	s.site = open(t, keyed(result), s.setup)
	return s
}

func (s *keyedSite) saveData(text string) error {
	s.writeData(text)
	return s.Update(rollout.Automatic)
}

func (s *keyedSite) saveCode(result string) error {
	s.write(keyed(result))
	return s.Update(rollout.Automatic)
}

func (s *keyedSite) saveBoth(result, data string) error {
	s.writeData(data)
	return s.saveCode(result)
}

func (s *keyedSite) restart() {
	s.site = open(s.t, "", s.setup, func(with *setup) { with.settings.File = s.file })
}

// ask returns the cluster for a key; "" if it is refused.
func (s *keyedSite) ask(key string, client int) string {
	d := s.Route(get{path: "/", ip: fmt.Sprint("192.0.2.", client), cookie: "session=" + key})
	s.Count(&d)
	return name(d)
}

func (s *keyedSite) expect(kept, removed string) {
	s.t.Helper()
	if got := [2]string{s.ask("kept-key", 1), s.ask("removed-key", 1)}; got != [2]string{kept, removed} {
		s.t.Errorf("the keys get %q, want %q and %q\n%s", got, kept, removed, s.log)
	}
}

func (s *keyedSite) serveSeveralClients() {
	for i := range 5 {
		s.ask("kept-key", i)
	}
	s.Judge()
}

func TestNewDataBecomesActiveWhateverHappensToNewerCode(t *testing.T) {
	t.Parallel()
	for fate, prepare := range map[string]func(*keyedSite){
		"does not parse":          func(s *keyedSite) { _ = s.saveCode("(") },
		"is blocked":              func(s *keyedSite) { _ = s.saveCode("'three'") },
		"is rolled back":          func(s *keyedSite) { must(s.t, s.saveCode("ctx.data.none.x")); s.serveSeveralClients() },
		"is rolled back manually": func(s *keyedSite) { must(s.t, s.saveCode("'two'")); must(s.t, s.Rollback("")) },
	} {
		t.Run(fate, func(t *testing.T) {
			s := openKeyed(t, "'one'")
			prepare(s)
			s.expect("one", "one")
			if err := s.saveData(oneKey); err == nil || s.Status().Fault == nil {
				t.Error("the code is no longer reported as inactive")
			}
			s.expect("one", "")
			s.restart()
			s.expect("one", "")
		})
	}
}

func TestDataThatHasLostAKeyWaitsForItsCode(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, "ctx.data.old[0]")
	_ = s.saveCode("ctx.data.new[")
	expectError(t, s.saveData(`{ "keys": ["kept-key"], "new": ["two"] }`), "data.json has changed too, and stays inactive: it has lost a top-level key")
	s.expect("one", "one")
	must(t, s.saveCode("ctx.data.new[0]"))
	s.expect("two", "")
}

func TestRollbackOfCodeKeepsTheCurrentDataIfThatWorks(t *testing.T) {
	t.Parallel()
	for data, removed := range map[string]string{
		oneKey: "", `{ "keys": ["kept-key"] }`: "one", `{ "keys": null, "old": ["one"] }`: "one",
		`{ "keys": [{ "key": "kept-key" }], "old": ["one"] }`: "one", `{ "keys": { "kept-key": 1 }, "old": ["one"] }`: "one",
	} {
		s := openKeyed(t, "ctx.data.old[0]")
		first := s.Status().Version
		s.serveSeveralClients()
		s.write("function route(req) { return req.cookies.get('session') ? 'two' : 'one'; }")
		must(t, s.Update(rollout.Automatic))
		must(t, s.saveData(data))
		must(t, s.Rollback(first))
		s.expect("one", removed)
		if now := s.Status(); (now.RollbackWarning != nil) != (removed != "") || strings.Contains(now.Fault.Error(), "older data is back") != (removed != "") {
			t.Errorf("with %s the status says %v", data, now.Fault)
		}
	}
}

func TestRollbackOfCodeRestoresOlderDataIfATestNeedsIt(t *testing.T) {
	t.Parallel()
	_, tested := besides(t)
	write, option := withData(t)
	write(`{ "to": "two" }`)
	s := open(t, "function route(req, ctx) { return ctx.data.to; }", tested, option)
	first := s.Status().Version
	s.write(always("two"))
	must(t, s.Update(rollout.Automatic))
	write(`{ "to": "one" }`)
	must(t, s.Update(rollout.Automatic))
	must(t, s.Rollback(first))
	s.expectVersions(first)
	expectError(t, s.Status().RollbackWarning, "1 of 1 test failed")
}

func TestFrequentSavesOfDataKeepThePreviousCodeAndTheLimitOfOneRollback(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, "'one'")
	must(t, s.saveCode("'two'"))
	previous := s.Status().Version
	must(t, s.saveCode("['one']"))
	for i := range 12 {
		must(t, s.saveData(fmt.Sprintf(`{ "keys": ["kept-key"], "old": [], "stamp": %d }`, i)))
	}
	must(t, s.Rollback(previous))
	s.expect("two", "")
	expectError(t, s.saveData(`{ "keys": [], "old": [], "stamp": 12 }`), "was rolled back")
	expectError(t, s.Rollback(""), "already rolled back")
	s.expect("", "")
}

func TestDataThatWasRolledBackDoesNotReturnWithOtherCode(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, "'one'")
	first := s.Status().Version
	must(t, s.saveCode("'two'"))
	must(t, s.saveData(oneKey))
	must(t, s.Rollback(""))
	s.expect("two", "two")
	expectError(t, s.Status().RollbackWarning, "older data is back, and the code is unchanged")
	must(t, s.Rollback(first))
	expectError(t, s.Update(rollout.Automatic), "stays inactive: it was rolled back")
	s.expect("one", "one")
}

func TestCodeIsTriedAgainWhenNewDataFixesTheRequestsThatFailed(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, "'one'")
	must(t, s.saveCode("ctx.data.new[0]"))
	s.serveSeveralClients()
	expectError(t, s.saveData(oneKey), "was rolled back")
	must(t, s.saveData(`{ "keys": ["kept-key"], "old": ["one"], "new": ["two"] }`))
	s.expect("two", "")
}

func TestOneHopelessRequestDoesNotKeepCodeOut(t *testing.T) {
	t.Parallel()
	s := open(t, always("one"))
	s.save(byPath)
	for i, path := range []string{"/typo", "/three", "/three", "/three", "/three"} {
		s.serve(i, path)
	}
	s.Judge()
	expectError(t, s.configure(rollout.Automatic, "one", "two", "four"), "rolled back")
	must(t, s.configure(rollout.Automatic, "one", "two", "three"))
}

func TestAutomaticRollbackOutlastsAVariableThatFixesNothing(t *testing.T) {
	t.Parallel()
	s := open(t, always("one"))
	good := s.Status().Version
	s.save(brokenForSome)
	s.failOften()
	s.reload(func(with *rollout.Settings) { with.Env = map[string]string{"OTHER": "x"} })
	s.expectVersions(good)
}

func TestRemovingTheBusiestTenantCanBeForced(t *testing.T) {
	t.Parallel()
	write, option := withData(t)
	write(`{ "/big": ["one"], "/small": ["two"] }`)
	s := open(t, "function route(req, ctx) { return ctx.data[req.path][0]; }", option, func(with *setup) { with.settings.Record, with.settings.MaxMoved = 100, 0.2 })
	for _, path := range []string{"/big", "/big", "/big", "/small"} {
		s.serve(1, path)
	}
	write(`{ "/small": ["two"] }`)
	expectError(t, s.Update(rollout.Manual), "--force")
	must(t, s.Update(rollout.Forced))
	for i := range 10 {
		if d := s.serve(i, "/big"); !d.Outcome.Failed() {
			t.Fatalf("the tenant is still served: %+v", d)
		}
		s.Judge()
	}
}

func TestFailuresOfTheActiveCodeDoNotBlockItsData(t *testing.T) {
	t.Parallel()
	write, option := withData(t)
	s := open(t, always("one"), option, func(with *setup) { with.settings.Record = 100 })
	s.write(brokenForSome)
	must(t, s.Update(rollout.Automatic))
	for range 10 {
		s.serve(1, "/some/thing")
	}
	write("1")
	must(t, s.Update(rollout.Automatic))
}
