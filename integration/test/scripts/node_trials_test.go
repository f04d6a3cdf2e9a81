//go:build integration

package scripts

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"outrider/scripting"
	"outrider/scripting/bundle"
	"outrider/scripting/cases"
)

func TestRegularExpressionsGiveTheResultsOfNode(t *testing.T) {
	file, err := filepath.Abs("testdata/patterns.mjs")
	if err != nil {
		t.Fatal(err)
	}
	var seeds []string
	for seed := range 300 {
		seeds = append(seeds, strconv.Itoa(seed+1))
	}
	compareWithNode(t, file, seeds)
}

// compareWithNode compares the lines of a module's function trials in Node with those of its route.
func compareWithNode(t *testing.T, file string, seeds []string) {
	t.Helper()
	const driver = `import(process.argv[1]).then((m) => process.argv.slice(2).forEach((seed) => console.log(m.trials(Number(seed)))))`
	out, err := exec.Command("node", append([]string{"-e", driver, file}, seeds...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("node: %v\n%s", err, out)
	}
	b, err := bundle.Build(file, bundle.Options{})
	if err != nil {
		t.Fatal(err)
	}
	engine, err := cases.NewHarness(cases.Subject{Source: b.Source, Options: scripting.Options{Timeout: time.Minute}})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	var got []string
	for _, seed := range seeds {
		request, _ := cases.NewRequest(cases.RequestSpec{Line: "GET /", ID: seed})
		d, _ := engine.Route(request, scripting.CallOptions{})
		if d.Respond == nil {
			t.Fatal(d.Err)
		}
		got = append(got, strings.Split(d.Respond.Body, "\n")...)
	}
	want := strings.Split(strings.TrimSpace(string(out)), "\n")
	if len(got) != len(want) {
		t.Fatalf("%d trials, Node has made %d", len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("trial %d\n  got  %s\n  Node %s", i, got[i], want[i])
		}
	}
}
