package secret

import (
	"strings"
	"testing"
)

func FuzzScanForPrefixesMissesNoToken(f *testing.F) {
	for _, kind := range forms {
		for _, prefix := range kind.prefixes {
			for _, before := range []string{"", "key=", "a-", "é", "\xff"} {
				f.Add(before + prefix + strings.Repeat("A", 16) + "." + strings.Repeat("A", 16) + ".")
				f.Add(before + prefix + strings.Repeat("A", 60))
			}
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		if tokens.MatchString(text) && !containsPrefix(text) {
			t.Errorf("the scan misses the token in %q", text)
		}
	})
}
