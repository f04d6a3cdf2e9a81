package app_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

func TestReloadGivesEveryReasonForARefusal(t *testing.T) {
	t.Parallel()
	const (
		closed = "function route(req, ctx) { return req.pathIn('/admin') ? { respond: { status: 401 } } : 'api0'; }"
		open   = "function route(req) { return req.pathIn('/amdin') ? { respond: { status: 401 } } : 'api0'; }"
		failed = "GET /admin: respond: expected a response 401"
	)
	for name, c := range map[string]struct {
		file, script, settings, more string
		want                         []string
	}{
		"an unset secret":            {"route", open, "secrets: [UNSET]", "", []string{"no value for UNSET", failed}},
		"a script with another name": {"next", open, "secrets: [UNSET]", "", []string{"no value for UNSET", failed}},
		"keys that need a restart":   {"route", open, "", "state_dir: state\ngossip: { listen: '127.0.0.1:0', insecure: true }", []string{"`state_dir` has changed", "`gossip` has changed", failed}},
		"an invalid configuration":   {"route", open, "", "clusterz: {}", []string{"clusterz: unknown key", failed}},
		"a syntax error":             {"route", "function route( {", "secrets: [UNSET]", "", []string{"no value for UNSET", "SyntaxError"}},
		"only the script":            {"route", strings.Replace(open, "api0", "api9", 1), "", "", []string{`"api9", which is not a cluster`, "1 of 1 test failed"}},
		"a correct use of a secret":  {"route", strings.Replace(closed, "'api0'", "ctx.env.UNSET ? 'api0' : null", 1), "secrets: [UNSET]", "", []string{"no value for UNSET"}},
		"only the configuration":     {"route", closed, "secrets: [UNSET]", "", []string{"no value for UNSET"}},
	} {
		t.Run(name, func(t *testing.T) {
			folder, clusters := t.TempDir(), "clusters: { api0: { backends: "+list(newBackend(t, "api0"))+" } }\n"
			stem := filepath.Join(folder, c.file)
			writeFile(t, filepath.Join(folder, "route.js"), closed)
			writeFile(t, stem+".test.yaml", "- { request: GET /admin, expect: { respond: 401 } }")
			s := start(t, clusters+fmt.Sprintf("script: { file: %q }", filepath.Join(folder, "route.js")))

			writeFile(t, stem+".js", c.script)
			s.write(clusters + fmt.Sprintf("script: { file: %q, %s }\n%s", stem+".js", c.settings, c.more))
			said := fmt.Sprint(s.Reload(t.Context(), admin.Manual))
			for _, want := range c.want {
				if strings.Count(said, want) != 1 {
					t.Errorf("the reload does not say %q once: %s", want, said)
				}
			}
			if status := s.get("/admin").status; status != 401 || len(c.want) == 1 && strings.Contains(said, "\n") {
				t.Errorf("/admin gets %d, and the reload says %s", status, said)
			}
		})
	}
}
