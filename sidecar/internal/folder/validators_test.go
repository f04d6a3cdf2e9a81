package folder

import (
	"net/http"
	"os"
	"testing"
	"time"
)

// replica returns a new folder with one file, and the header of that file's response.
func replica(t *testing.T, name string, size int64, modified time.Time) (*Folder, http.Header) {
	f := newFolder(t, name)
	must(t, os.Truncate(f.Dir+"/"+name, size))
	must(t, os.Chtimes(f.Dir+"/"+name, modified, modified))
	return f, ask(t, f, "HEAD /"+name).header
}

func TestReplicasAgreeOnMediaAndLargeDownloads(t *testing.T) {
	built := time.Date(2001, 1, 1, 0, 0, 0, 5e8, time.UTC)
	for _, row := range []struct {
		name     string
		size     int64
		modified time.Time
		agree    bool
	}{
		{"a.mp4", 10, built, true},
		{"a.mp3", 10, built, true},
		{"a.zip", 1 << 20, built, true},
		{"a.zip", 1<<20 - 1, built, false},
		{"a.js", 1 << 20, built, false},
		{"a.mp4", 1 << 20, built.Add(-time.Second), false},
	} {
		_, first := replica(t, row.name, row.size, row.modified)
		other, _ := replica(t, row.name, row.size, row.modified.Truncate(time.Second))
		date := row.modified.Format(http.TimeFormat)
		if got := first.Get("Last-Modified"); (got == date) != row.agree {
			t.Errorf("%v: Last-Modified is %s", row, got)
		}
		for condition, agreed := range map[string]int{
			"If-Range: " + first.Get("ETag"): 206, "If-Match: " + first.Get("ETag"): 206, "If-Range: " + date: 206, "If-Modified-Since: " + date: 304,
		} {
			if got := ask(t, other, "HEAD /"+row.name, "Range: bytes=5-", condition); (got.status == agreed) != row.agree {
				t.Errorf("%v, %s: got %d", row, condition, got.status)
			}
		}
	}
}

func TestASharedTagChangesWithNameSizeAndTime(t *testing.T) {
	tag := func(name string, size, modified int64) string {
		_, header := replica(t, name, size, time.Unix(modified, 0))
		return header.Get("ETag")
	}
	for i, other := range []string{tag("b.mp4", 10, 1e9), tag("a.mp4", 11, 1e9), tag("a.mp4", 10, 1e9+1)} {
		if other == tag("a.mp4", 10, 1e9) {
			t.Errorf("change %d keeps the tag", i)
		}
	}
}
