package proxy

import (
	"strings"
	"testing"
)

func TestATraceIDIsTakenOnlyFromAValidField(t *testing.T) {
	const id = "0123456789abcdef0123456789abcdef"
	for field, want := range map[string]string{
		"00-" + id + "-0123456789abcdef-01":       id,
		"cc-" + id + "-0123456789abcdef-01-later": id,
		"":         "",
		"00-" + id: "",
		"00-" + strings.ToUpper(id) + "-0123456789abcdef-01":     "",
		"00-" + strings.Repeat("0", 32) + "-0123456789abcdef-01": "",
		"00_" + id + "-0123456789abcdef-01":                      "",
		"00-" + id + "+0123456789abcdef-01":                      "",
	} {
		if got := traceID([]byte(field)); string(got) != want {
			t.Errorf("%q has the trace %q, want %q", field, got, want)
		}
	}
}
