package cli

import (
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

func TestStatusShowsMissingAndDroppedKeys(t *testing.T) {
	var shown strings.Builder
	var plain palette
	err := printStatus(&shown, admin.Status{Tokens: []admin.TokenStatus{{Name: "ci", Error: "refused"}, {Name: "user", Keys: 2, Dropped: []string{"key 3"}}}}, plain)
	for _, want := range []string{"token ci  no keys, so every token is refused\n  the last fetch failed: refused\n", "token user  2 keys", "  dropped: key 3\n"} {
		if err != nil || !strings.Contains(shown.String(), want) {
			t.Errorf("%q is missing (%v) in:\n%s", want, err, &shown)
		}
	}
}
