package folder

import (
	"bytes"
	"errors"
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

// twoImages returns a folder whose two large files have the same size and modification time.
func twoImages(t *testing.T, below string) *Folder {
	f := newFolder(t, below+"one.bin", below+"two.bin")
	for _, name := range []string{"one.bin", "two.bin"} {
		must(t, os.Truncate(f.Dir+"/"+below+name, minDownload))
		must(t, os.Chtimes(f.Dir+"/"+below+name, time.Time{}, time.Unix(1e9, 0)))
	}
	return f
}

func tagOf(t *testing.T, f *Folder, path string) string {
	t.Helper()
	got := ask(t, f, "HEAD "+path)
	if got.status != http.StatusOK {
		t.Fatalf("%s: got %d", path, got.status)
	}
	return got.header.Get("ETag")
}

func TestASharedTagFollowsALinkToItsTarget(t *testing.T) {
	f := twoImages(t, "")
	link := f.Dir + "/latest.bin"
	must(t, os.Symlink("one.bin", link))
	before := tagOf(t, f, "/latest.bin")
	must(t, errors.Join(os.Remove(link), os.Symlink("two.bin", link)))
	if after := tagOf(t, f, "/latest.bin"); after == before || after != tagOf(t, f, "/two.bin") {
		t.Errorf("the tag was %s, and is %s", before, after)
	}
}

func TestASharedTagFollowsALinkIntoAnotherDirectory(t *testing.T) {
	storage := twoImages(t, "")
	f := &Folder{Dir: t.TempDir(), Links: []string{storage.Dir}}
	for _, name := range []string{"/one.bin", "/two.bin"} {
		must(t, os.Symlink(storage.Dir+name, f.Dir+"/latest.bin"))
		if got, want := tagOf(t, f, "/latest.bin"), tagOf(t, storage, name); got != want {
			t.Errorf("%s has the tag %s, want %s", name, got, want)
		}
		must(t, os.Remove(f.Dir+"/latest.bin"))
	}
}

func TestCopiesReleasesAndVolumesHaveTheReleasedTag(t *testing.T) {
	release := twoImages(t, "")
	current := &Folder{Dir: t.TempDir() + "/current"}
	must(t, os.Symlink(release.Dir, current.Dir))
	volume := twoImages(t, "..2024_05_01.123/")
	must(t, errors.Join(os.Symlink("..2024_05_01.123", volume.Dir+"/..data"), os.Symlink("..data/one.bin", volume.Dir+"/one.bin")))
	for _, f := range []*Folder{release, current, volume} {
		if got := tagOf(t, f, "/one.bin"); got != `"307a321451085e63"` {
			t.Errorf("%s has the tag %s", f.Dir, got)
		}
	}
}

// openedAt returns a file with the validators that it has at some time after its modification.
func openedAt(t *testing.T, f *Folder, name string, modified time.Time, after time.Duration) *file {
	found, err := f.open(name)
	must(t, err)
	t.Cleanup(found.close)
	found.chooseValidators(f.Dir, modified, modified.Add(after))
	return &found
}

func TestATagIsProvisionalJustAfterAModification(t *testing.T) {
	modified := time.Unix(1e9, 0)
	a, b := twoImages(t, ""), twoImages(t, "")
	for after, shared := range map[time.Duration]bool{-time.Hour: true, 0: false, 2*time.Second - 1: false, 2 * time.Second: true} {
		first, second := openedAt(t, a, "one.bin", modified, after), openedAt(t, b, "one.bin", modified, after)
		if bytes.Equal(first.appendTag(nil), second.appendTag(nil)) != shared {
			t.Errorf("after %v the tags are %s and %s", after, first.appendTag(nil), second.appendTag(nil))
		}
		r := new(Response)
		if r.withFile(first, selection{status: http.StatusOK}); r.HasProvisionalTag() == shared {
			t.Errorf("after %v the response has a provisional tag: %v", after, shared)
		}
	}
}

func TestAFileDoesNotGetTheTagOfOneToWhichItsLinkHasJustMoved(t *testing.T) {
	f := twoImages(t, "")
	link := f.Dir + "/latest.bin"
	must(t, os.Symlink("one.bin", link))
	found := openedAt(t, f, "latest.bin", time.Unix(1e9, 0), time.Hour)
	must(t, errors.Join(os.Remove(link), os.Symlink("two.bin", link)))
	if name := found.resolvedName(f.Dir); name != "" {
		t.Errorf("its name is %q", name)
	}
}

func TestLastModifiedIsNeverLaterThanDate(t *testing.T) {
	f, header := replica(t, "a.mp4", 10, time.Now().Add(time.Hour))
	date, errDate := http.ParseTime(header.Get("Date"))
	modified, errModified := http.ParseTime(header.Get("Last-Modified"))
	if must(t, errors.Join(errDate, errModified)); modified.After(date) {
		t.Errorf("got %v", header)
	}
	if got := ask(t, f, "GET /a.mp4", "If-Modified-Since: "+header.Get("Last-Modified")); got.status != http.StatusNotModified {
		t.Errorf("a request with that date gets %d", got.status)
	}
	if early := openedAt(t, f, "a.mp4", time.Unix(1e9, 0), -time.Hour); !early.lastModified.Equal(early.date) {
		t.Errorf("with a clock before the change time, it is %v at %v", early.lastModified, early.date)
	}
}
