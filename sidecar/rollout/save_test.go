package rollout_test

import (
	"os"
	"testing"

	"outrider/sidecar/rollout"
)

const (
	noKeys    = `{ "keys": [], "old": ["one"] }`
	stillWork = "keys that were removed from it still work"
)

func TestDataThatWasSavedWithCodeWaitsUntilThatIsActive(t *testing.T) {
	t.Parallel()
	for fate, prepare := range map[string]func(*keyedSite){
		"does not parse":          func(s *keyedSite) { _ = s.saveBoth("(", oneKey) },
		"still does not parse":    func(s *keyedSite) { _, _ = s.saveCode("["), s.saveBoth("(", oneKey) },
		"is blocked":              func(s *keyedSite) { _ = s.saveBoth("'three'", oneKey) },
		"is rolled back":          func(s *keyedSite) { must(s.t, s.saveBoth("ctx.data.none.x", oneKey)); s.serveSeveralClients() },
		"is rolled back manually": func(s *keyedSite) { must(s.t, s.saveBoth("['two']", oneKey)); must(s.t, s.Rollback("")) },
		"is found at a start":     func(s *keyedSite) { s.write(keyed("(")); s.writeData(oneKey); s.restart() },
	} {
		t.Run(fate, func(t *testing.T) {
			s := openKeyed(t, "'one'")
			prepare(s)
			s.expect("one", "one")
			expectError(t, s.Status().Fault, stillWork)
			if s.log.count(stillWork) != 1 {
				t.Errorf("the log does not warn once:\n%s", s.log)
			}
			s.restart()
			expectError(t, s.saveData(noKeys), "saved together")
			s.expect("one", "one")
			must(t, s.saveCode("'two'"))
			s.expect("", "")
			must(t, s.Status().Fault)
		})
	}
}

func TestForcedReloadEndsTheTie(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, "'one'")
	expectError(t, s.saveBoth("(", oneKey), "--force")
	expectError(t, s.Update(rollout.Forced), "SyntaxError")
	s.expect("one", "")
	must(t, s.Status().StaleData)
	_ = s.saveData(noKeys)
	s.expect("", "")
}

func TestRollbackKeepsWhatWasRevokedBeforeTheTie(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, "'one'")
	first := s.Status().Version
	must(t, s.saveData(oneKey))
	must(t, s.saveBoth("'two'", noKeys))
	must(t, s.Rollback(first))
	s.expect("one", "")
	expectError(t, s.Status().RollbackWarning, stillWork)
}

func TestUndoingARefusedSaveIsLoggedAndLeavesNoTie(t *testing.T) {
	t.Parallel()
	s := openKeyed(t, "'one'")
	_ = s.saveBoth("(", noKeys)
	must(t, s.saveBoth("'one'", bothKeys))
	must(t, s.Update(rollout.Automatic))
	if s.log.count("the files match the active script "+s.Status().Version+" again") != 1 {
		t.Errorf("it is not logged once:\n%s", s.log)
	}
	_, _ = s.saveCode("("), s.saveData(oneKey)
	s.expect("one", "")
}

func TestDeploymentThatFirstRemovesTheFilesTiesOnlyDataThatHasChanged(t *testing.T) {
	t.Parallel()
	for data, afterRevoking := range map[string]string{bothKeys: "", oneKey: "one"} {
		s := openKeyed(t, "'one'")
		var with setup
		s.setup(&with)
		must(t, os.Remove(s.file))
		must(t, os.Remove(with.settings.Data))
		expectError(t, s.Update(rollout.Automatic), "script.file")
		expectError(t, s.saveCode("'two'"), "script.data")
		must(t, s.saveData(data))
		must(t, s.Rollback(""))
		_ = s.saveData(noKeys)
		s.expect(afterRevoking, afterRevoking)
	}
}

func TestOnlyDataOfTheSameSaveIsHeldBackWithStaggeredCode(t *testing.T) {
	t.Parallel()
	for _, together := range []bool{true, false} {
		f := newFleet(t, 2, stagger)
		for _, m := range f.members {
			m.write(faulty)
		}
		if !together {
			f.pass(0)
		}
		f.saveData(1)
		f.in(rollout.OnProbation, 1)[0].fail()
		f.pass(0)
		if stale := f.in(rollout.HeldBack, 1)[0].Status().StaleData; (stale != nil) != together {
			t.Errorf("saved together: %t; the status says %v", together, stale)
		}
	}
}

func TestDataThatWasSavedAloneWaitsIfItRenamesAFieldOfTheCode(t *testing.T) {
	t.Parallel()
	const script = `function route(req, ctx) { // note
  const { open } = ctx.data.all;
  return open || ctx.data.all[0]?.login || ctx.data.all['x-role'] ? 'one' : 'two';
}`
	for name, c := range map[string]struct {
		before, after string
		waits         bool
	}{
		"in a later element":  {`[{}, {"login": true}]`, `[{}, {"access": "staff"}]`, true},
		"destructured":        {`{"a": {"b": {"open": 1}}}`, `{"a": {"b": {"public": 1}}}`, true},
		"named by a string":   {`{"x-role": 1}`, `{"role": 1}`, true},
		"named by a comment":  {`{"note": 1}`, `{"remark": 1}`, false},
		"only removed":        {`[{"login": true}, {"id": 1}]`, `[{"id": 1}]`, false},
		"only added":          {`[{"login": true}]`, `[{"login": true, "id": 1}]`, false},
		"an API key replaced": {`{"key-1": {"login": true}}`, `{"key-2": {"id": 1}}`, false},
	} {
		write, option := withData(t)
		write(`{"all": ` + c.before + `}`)
		s := open(t, script, option)
		s.write("(")
		_ = s.Update(rollout.Automatic)
		write(`{"all": ` + c.after + `}`)
		if err := s.Update(rollout.Automatic); (s.Status().StaleData != nil) != c.waits {
			t.Errorf("%s: the reload says %v", name, err)
		}
	}
}
