package rollout_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"outrider/integration/testkit/scripttest"
	"outrider/scripting/support/footprint"
	"outrider/scripting/support/headroom"
	"outrider/sidecar/rollout"
)

const mib = 1 << 20

// repeated returns about size bytes of a text, in which # stands for a counter.
func repeated(size int, text string) string {
	var all strings.Builder
	for i := 0; all.Len() < size; i++ {
		all.WriteString(strings.ReplaceAll(text, "#", fmt.Sprint(i)))
	}
	return all.String()
}

func rows(size int) string {
	return "[" + repeated(size, `{"from":"/old/#","to":"/new/#","code":301},`) + "{}]"
}

func functions(size int) string {
	return repeated(size, "export function rule#(req) { const v = req.headers.get('x-#'); return v ? 'one' : null; }\n")
}

// withFiles puts files next to the script. data.json becomes script.data.
func withFiles(t *testing.T, files map[string]string) func(*setup) {
	return func(with *setup) {
		dir := filepath.Dir(with.settings.File)
		with.settings.Timeout = time.Minute
		for name, text := range files {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if name == "data.json" {
				with.settings.Data = filepath.Join(dir, name)
			}
		}
	}
}

// reloadWithin saves files, and activates them with so many free bytes.
func (s *site) reloadWithin(free int64, files map[string]string) error {
	with := setup{settings: s.settings()}
	withFiles(s.t, files)(&with)
	scripttest.LimitMemory(s.t, 64*mib, free)
	c, err := s.prepareSettings(with.settings, rollout.Manual)
	if err != nil {
		return err
	}
	c.Activate()
	return c.Refused()
}

func wantShortage(t *testing.T, err error, subject string) {
	t.Helper()
	want := subject + ` is \d+ bytes and needs about \d+ MiB of memory to load, but only \d+ of 64 MiB are free: raise the memory limit, or `
	if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestFilesThatNeedTooMuchMemoryAreRefused(t *testing.T) {
	two := always("two")
	for name, c := range map[string]struct {
		files   map[string]string
		subject string
	}{
		"table":    {map[string]string{"route.js": "const t = " + rows(mib-1000) + ";" + two}, "route.js: the script"},
		"patterns": {map[string]string{"route.js": "function unused() {" + repeated(mib/6, `/^\/old-#\/([a-z]+)\/(\d+)\/[a-f]{8}$/;`) + "}" + two}, "route.js: the script"},
		"imports": {
			map[string]string{"a.js": functions(mib - 1000), "b.js": functions(mib - 1000), "route.js": "import './a.js'; import './b.js';" + two},
			"route.js: the code with its imports, as far as they were read,",
		},
		"data":          {map[string]string{"data.json": rows(4*mib - 1000), "route.js": two}, "data.json: the data"},
		"table of test": {map[string]string{"route.test.yaml": repeated(mib/2, "- { request: GET /#, expect: two }\n"), "route.js": two}, "route.test.yaml: the table"},
		"test file":     {map[string]string{"route.test.js": repeated(mib-1000, "test('#', () => expect(1).toBe(1));\n"), "route.js": two}, "route.test.js: the test file"},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, always("one"))
			wantShortage(t, s.reloadWithin(5*mib, c.files), c.subject)
			if got := s.decides("/"); got != "one" {
				t.Errorf("the request goes to %s", got)
			}
			_, err := try(t, c.files["route.js"], withFiles(t, c.files))
			wantShortage(t, err, c.subject)
		})
	}
}

func TestFilesThatFitAreLoaded(t *testing.T) {
	two := always("two")
	for name, files := range map[string]map[string]string{
		"table":             {"route.js": "const t = " + rows(mib/3) + ";" + two},
		"string":            {"route.js": "const t = '" + repeated(mib-1000, "(#), ") + "';" + two},
		"comments":          {"route.js": repeated(mib-1000, "// a, b (#)\n") + two},
		"part of a library": {"a.js": functions(mib / 2), "route.js": "import { rule1 } from './a.js'; export default (req) => rule1(req) ?? 'two'"},
		"data":              {"data.json": rows(2 * mib), "route.js": two},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, always("one"))
			if err := s.reloadWithin(32*mib, files); err != nil || s.decides("/") != "two" {
				t.Errorf("got %v, and the request goes to %s", err, s.decides("/"))
			}
		})
	}
}

func TestARefusalForLackOfMemoryIsNotTakenForAnEdit(t *testing.T) {
	with := setup{settings: rollout.Settings{File: filepath.Join(t.TempDir(), "route.js")}}
	files := map[string]string{"route.js": repeated(50_000, "import './#.js';\n")}
	for i := range 400 {
		files[fmt.Sprint(i, ".js")] = ""
	}
	withFiles(t, files)(&with)
	var readings atomic.Int64
	t.Cleanup(func() { headroom.SetLimit(headroom.Limit{}) })
	headroom.SetLimit(headroom.Limit{Total: 100 * mib, Outside: func() int64 { // 5 MiB are free, and more each time
		now := footprint.Read()
		return 80*mib - (now.Held - now.Free) - readings.Add(1)*mib/20
	}})
	read := rollout.FilesOf(with.settings)
	if now, names := read.Look(); now.Changed || len(names) < 100 || len(names) > 400 {
		t.Errorf("after %d of the files were read: %+v", len(names), now)
	}
}

func TestOrdinaryScriptIsLoadedInAFullContainer(t *testing.T) {
	s := open(t, always("one"))
	if err := s.reloadWithin(-8*mib, map[string]string{"route.js": "export default () => 'two'"}); err != nil {
		t.Error(err)
	}
}

func TestEarlierVersionsTakeAnEighthOfTheMemory(t *testing.T) {
	s := open(t, always("one"))
	for i := range 9 {
		data := fmt.Sprint(i) + strings.Repeat(" ", 3*mib/2)
		if err := s.reloadWithin(1<<30, map[string]string{"data.json": data}); err != nil {
			t.Fatal(err)
		}
	}
	if got := len(s.Status().Versions); got != 6 { // five with data, and the last good one
		t.Errorf("%d versions are retained", got)
	}
}

func TestStateThatNeedsTooMuchMemoryPreventsAStart(t *testing.T) {
	dir := t.TempDir()
	state := `{"good": {"name": "route.js", "code": "` + strings.Repeat("AAAA", 5*mib) + `"}}`
	if err := os.WriteFile(filepath.Join(dir, "script.json"), []byte(state), 0o600); err != nil {
		t.Fatal(err)
	}
	scripttest.LimitMemory(t, 64*mib, -20*mib) // the text above is garbage soon
	_, err := try(t, always("one"), func(with *setup) { with.options.StateDir = dir })
	wantShortage(t, err, "script.json")
	wantShortage(t, rollout.StartWithoutScript(dir, rollout.Settings{}), "script.json")
}
