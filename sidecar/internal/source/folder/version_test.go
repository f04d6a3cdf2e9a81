package folder

import (
	"errors"
	"io"
	"testing"
	"time"
)

func TestOnlyAWholeFileThatIsASecondOldHasAVersion(t *testing.T) {
	f := newFolder(t, "file")
	for q, want := range map[*Request]bool{
		newRequest("GET /file"): true, newRequest("GET /file", "Range: bytes=0-2"): false, newRequest("HEAD /file"): false, newRequest("GET /none"): false,
	} {
		r, err := f.Respond(q)
		must(t, err)
		settled := time.Unix(1, r.whole.changed)
		_, early := r.Version(settled.Add(-1))
		if _, got := r.Version(settled); got != want || early {
			t.Errorf("%s %s %s: got %t, and %t before", q.Method, q.Target, q.Header("Range"), got, early)
		}
		r.Close()
	}
}

func TestAReopenedFileOutlivesItsResponseAndReportsAChange(t *testing.T) {
	for text, want := range map[string]error{"": nil, "longer": errChanged, "cut": errChanged} {
		f := newFolder(t, "file")
		r, err := f.Respond(newRequest("GET /file"))
		must(t, err)
		content, err := r.Reopen()
		must(t, err)
		if r.Close(); text != "" {
			write(t, f.Dir+"/file", text)
		}
		if got, err := io.ReadAll(content); !errors.Is(err, want) || err == nil && string(got) != "file" {
			t.Errorf("after writing %q: got %q, %v", text, got, err)
		}
		must(t, content.Close())
	}
}
