package rollout_test

import (
	"os"
	"path/filepath"
	"testing"

	"outrider/integration/testkit/program"
	"outrider/scripting/cases"
	"outrider/sidecar/rollout"
)

// testdata/first-release.json has no history. It was written after a version that sends
// everything to the cluster two was rolled back.
func TestTheStateOfTheFirstReleaseIsRead(t *testing.T) {
	t.Parallel()
	saved, err := os.ReadFile(filepath.Join("testdata", "first-release.json"))
	must(t, err)
	in := func(with *setup) {
		with.options.StateDir = t.TempDir()
		must(t, program.Save(filepath.Join(with.options.StateDir, "script.json"), saved))
	}
	for script, about := range map[string]string{
		"function route() { return 'two'; }": "the version that was rolled back",
		"function route( {":                  "a script that does not load",
	} {
		s := open(t, script, in)
		if got := s.decides("/"); got != "one" {
			t.Errorf("with %s in the files it decides %s", about, got)
		}
		if s.Status().Fault == nil {
			t.Errorf("with %s in the files the status has no fault", about)
		}
	}
	data := filepath.Join(t.TempDir(), "data.json")
	banned := open(t, "function route() { return 'two'; }", in).watched()
	must(t, program.Save(data, []byte("{}")))
	banned.reload(func(with *rollout.Settings) { with.Data = data })
	if got := banned.decides("/"); got != "one" {
		t.Errorf("new data activates the code that was rolled back: %s", got)
	}
	s := open(t, brokenSave(1), in)
	if d := s.Route(from(1, "/some/thing")); name(d) != "one" {
		t.Errorf("a request on which a new version fails goes to %s", name(d))
	}
}

func TestADamagedStateDoesNotPreventTheStart(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "{", "null", "[]", `{"good":null,"versions":[{"version":"x"}],"bans":[null,{}]}`, `{"versions":[{"version":"x","state":"good","snapshot":{}}],"active":"x"}`} {
		s := open(t, always("two"), func(with *setup) {
			with.options.StateDir = t.TempDir()
			must(t, program.Save(filepath.Join(with.options.StateDir, "script.json"), []byte(text)))
		})
		if got := s.decides("/"); got != "two" {
			t.Errorf("with the state %s it decides %s", text, got)
		}
	}
}

// testdata/guards.json has the format from before versions noted when they were replaced: a good version,
// which responds with 401, and an unproven one that was saved long ago.
func TestOldStateKeepsItsVersionAndItsFallback(t *testing.T) {
	t.Parallel()
	saved, err := os.ReadFile(filepath.Join("testdata", "guards.json"))
	must(t, err)
	open(t, "function route( {", func(with *setup) {
		with.options.StateDir, with.settings.Clusters = t.TempDir(), []cases.Cluster{{Name: "web"}}
		must(t, program.Save(filepath.Join(with.options.StateDir, "script.json"), saved))
	}).expectVersions("c7af9f6", "00746da")
}

// testdata/no-saves.json lacks the last save. A key was removed from bothKeys, and then one save changed
// the code and removed the other key.
func TestOldStateTiesDataThatChangedWithTheCode(t *testing.T) {
	t.Parallel()
	saved, err := os.ReadFile(filepath.Join("testdata", "no-saves.json"))
	must(t, err)
	write, option := withData(t)
	write(noKeys)
	s := keyedSite{site: open(t, keyed("'two'"), option, func(with *setup) {
		with.options.StateDir = t.TempDir()
		must(t, program.Save(filepath.Join(with.options.StateDir, "script.json"), saved))
	})}
	versions := s.Status().Versions
	must(t, s.Rollback(versions[len(versions)-1].Version))
	s.expect("one", "")
	expectError(t, s.Status().RollbackWarning, "saved together")
}

// Stored code may contain the folder of a ConfigMap's update, which is then part of the hash of a ban.
func TestOldBanOfAModuleInAConfigMapStaysInForce(t *testing.T) {
	t.Parallel()
	const module = "export default () => 'two';"
	dir := t.TempDir()
	keeps := func(with *setup) { with.options.StateDir = dir }
	s := open(t, always("one"), keeps)
	good := s.Status().Version
	s.save(module)
	must(t, s.Rollback(""))
	s.RewriteBannedCode("// route.js", "// ..2030_01_01_12_00_00.42/route.js")
	open(t, module, keeps).expectVersions(good)
}
