package scripts_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"outrider/integration/testkit/scripttest"
	"outrider/integration/testkit/testcache"
	"outrider/scripting"
	"outrider/scripting/bundle"
	"outrider/scripting/cases"
)

// clusters returns the clusters for which the examples and their tests are written.
func clusters() []cases.Cluster {
	return []cases.Cluster{
		{Name: "one", Backends: []string{"127.0.0.1:8001", "127.0.0.1:8002", "127.0.0.1:8003"}},
		{Name: "two", Backends: []string{"127.0.0.1:8011"}},
	}
}

func TestEveryExamplePassesItsTests(t *testing.T) {
	t.Chdir(testcache.Copy(t, ".", "examples"))
	var scripts []string
	for _, pattern := range []string{"examples/*.js", "examples/*.ts"} {
		found, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		scripts = append(scripts, found...)
	}
	needOneCluster := []string{"basic-auth.ts", "guard.js", "maintenance.js", "mixed-case.js", "policy.ts", "strip.js"}
	tested := 0
	for _, script := range scripts {
		if strings.Contains(script, ".test.") {
			continue
		}
		tested++
		t.Run(filepath.Base(script), func(t *testing.T) {
			b, err := bundle.Build(script, bundle.Options{})
			if err != nil {
				t.Fatal(err)
			}
			expectNoWarning(t, b.Source)
			tests := cases.FindTests(script)
			if len(tests) == 0 {
				t.Fatalf("it has no tests: write %s.test.yaml", strings.TrimSuffix(script, filepath.Ext(script)))
			}
			report, err := cases.Run(t.Context(), tests, cases.Subject{Source: b.Source, Clusters: clusters(), Listeners: []string{"main", "outbound"}, Options: scripting.Options{Guard: true, Tokens: []string{"user"}, Timeout: scripttest.Timeout}})
			if err != nil {
				t.Fatal(err)
			}
			if err := report.Err(); err != nil {
				t.Error(err)
			}
			if len(report.Never) > 0 && !slices.Contains(needOneCluster, filepath.Base(script)) {
				t.Errorf("its tests never reach %v", report.Never)
			}
		})
	}
	if tested < 14 {
		t.Errorf("only %d examples were found", tested)
	}
}

func expectNoWarning(t *testing.T, source scripting.Source) {
	t.Helper()
	log, logged := test.NewNullLogger()
	script, err := scripting.Load(source, scripting.Options{
		Log: log, Clusters: cases.NewSimulatedClusters(clusters()), Tokens: []string{"user"}, Timeout: scripttest.Timeout,
		Guard: true, RejectUnlisted: true, RejectIneffective: true,
		ListedEnv: []string{"ONE_KEY", "TWO_KEY", "LINK_SECRET", "GITHUB_WEBHOOK_SECRET", "STRIPE_WEBHOOK_SECRET", "SITE_PASSWORD"},
	})
	if err != nil {
		t.Fatal(err)
	}
	script.Close()
	for _, entry := range logged.AllEntries() {
		t.Errorf("%s: %s", entry.Level, entry.Message)
	}
}
