package cassette

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

func TestABodyAboveTheLimitIsRefusedBeforeItIsDecoded(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "api.har")
	start := `{"log": {"entries": [` + "\n" + `{"response": {"content": {"text": "`
	if err := os.WriteFile(file, []byte(start), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(file, 150e6); err != nil { // the decoder would fail at the first of these zeros
		t.Fatal(err)
	}
	const want = "api.har:2:35: this body or other string is larger than 96 MiB, the limit in a cassette; remove its entry"
	if _, err := Open(Options{File: file}); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestStringsAreMeasuredWithoutTheirEscapes(t *testing.T) {
	t.Parallel()
	seed.Check(t, func(t *rapid.T) {
		const limit = 6
		text, want := []byte("["), int64(-1)
		for _, value := range rapid.SliceOf(rapid.StringMatching(`[u"\\\n\x00<é]{0,8}`)).Draw(t, "strings") {
			if want < 0 && len(value) > limit {
				want = int64(len(text))
			}
			quoted, _ := json.Marshal(value)
			text = fmt.Appendf(text, "%s, 1234567890, ", quoted)
		}
		if got, err := findLongString(bytes.NewReader(text), limit); got != want || err != nil {
			t.Fatalf("%s: got %d, %v; want %d", text, got, err, want)
		}
	})
}
