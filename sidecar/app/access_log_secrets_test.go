package app

import (
	"cmp"
	"strings"
	"testing"

	"outrider/sidecar/config"
)

func TestAccessLogHidesCredentialsAndSecretsButNotWords(t *testing.T) {
	t.Parallel()
	hide := hideSecrets(&config.Script{
		Secrets:   []string{"KEYS", "WORD"},
		EnvValues: map[string]string{"KEYS": "checkout:q7Lm2x9TfR4v,payments:B8nK1cZ6w3Yh", "WORD": "opensesame", "REGION": "eu-west-1"},
	})
	for target, hidden := range map[string]string{
		"/checkout/eu-west-1?page=2": "",
		"/report?api_key=abc&page=2": "abc",
		"/hook/q7Lm2x9TfR4v?":        "q7Lm2x9TfR4v",
		"/payments?k=B8nK1cZ6w3Yh":   "B8nK1cZ6w3Yh",
		"/opensesame/door?":          "opensesame",
	} {
		path, query, _ := strings.Cut(target, "?")
		shownPath, shownQuery := hide([]byte(path), []byte(query))
		got := string(shownPath) + "?" + string(shownQuery)
		before, after, _ := strings.Cut(target, cmp.Or(hidden, "\n"))
		if hidden != "" && strings.Contains(got, hidden) || !strings.HasPrefix(got, before) || !strings.HasSuffix(got, after) {
			t.Errorf("%s is logged as %s", target, got)
		}
	}
}
