package config

import (
	"slices"
	"strings"
	"testing"
)

// pasted returns the text with a no-break space in place of each ~.
func pasted(text string) string { return strings.ReplaceAll(text, "~", "\u00a0") }

func TestANoBreakSpaceNextToAKeyIsNamedWithItsPlace(t *testing.T) {
	for text, places := range map[string][]string{
		"app:~localhost:3000\n":                                   {"1:5"},
		"name: web\napp:~localhost:3000\n":                        {"2:5"},
		"name:~web\napp:~localhost:3000\n":                        {"1:6", "2:5"},
		"name:~web\n\n# the app\napp: localhost:3000\n":           {"1:6"},
		"app~: localhost:3000\n":                                  {"1:4"},
		"app:~\n  address: localhost:3000\n":                      {"1:5"},
		"app:\n~~address: localhost:3000\n":                       {"2:1"},
		clusterOne("    retries: ~2\n"):                           {"4:14"},
		clusterOne("    check:\n      type:~http\n"):              {"5:12"},
		clusterOne("    check: { path: /ü, type:~http }\n"):       {"4:29"},
		clusterOne("    check: {~type: http }\n"):                 {"4:13"},
		clusterOne("    check: { path: /a,~type: http }\n"):       {"4:23"},
		"app: localhost:3000\nlisten:\n  - address:~localhost:80": {"3:13"},
	} {
		_, err := loadText(pasted(text))
		got := faultLines(t, err)
		for _, place := range places {
			want := "outrider.yaml:" + place + ": this is a no-break space (U+00A0), as in text from a web page; replace it with an ordinary space"
			if !slices.Contains(got, want) {
				t.Errorf("%q: got %q, want %q", text, got, want)
			}
		}
	}
}

func TestTextMayContainANoBreakSpace(t *testing.T) {
	text := pasted("# note:~pasted\napp:\n  command:\n    - echo\n    - Note:~hello\n")
	if c, err := loadText(text); err != nil || c.Process.Command[1] != pasted("Note:~hello") {
		t.Fatalf("the text is refused or changed: %v", err)
	}
	if _, err := loadText(text + "unknown: 1\n"); err == nil || strings.Contains(err.Error(), "no-break") {
		t.Errorf("got %v, want only the fault of the other line", err)
	}
}

func TestASecretAfterANoBreakSpaceIsMasked(t *testing.T) {
	for _, line := range []string{"secret:~hunter2", "secret~: hunter2", "~secret: hunter2"} {
		_, err := loadText(pasted("app: localhost:3000\ngossip:\n  " + line + "\n"))
		if err == nil || !strings.Contains(err.Error(), "no-break") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", line, err)
		}
	}
}
