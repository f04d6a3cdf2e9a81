package folder

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLinksMayLeadOnlyIntoListedDirectories(t *testing.T) {
	t.Parallel()
	f := newFolder(t, "page", "../storage/public/cat", "../storage/public/.env", "../storage/keys", "../storage/public2/keys")
	storage := filepath.Join(f.Dir, "../storage")
	for name, target := range map[string]string{
		"dist/media": storage + "/public", "dist/all": "../storage", "dist/absolute": f.Dir + "/page", "dist/broken": storage + "/public/none",
		"storage/public/out": "../keys", "storage/public/env": ".env",
	} {
		must(t, os.Symlink(target, filepath.Join(f.Dir, "..", name)))
	}
	if got := ask(t, f, "GET /media/cat"); got.status != 404 || !got.warns {
		t.Errorf("without the key: got %+v", got)
	}
	f.Links = []string{storage + "/public"}
	for path, want := range map[string]int{
		"/media/cat": 200, "/all/public/cat": 200, "/absolute": 200,
		"/all/keys": 404, "/all/public2/keys": 404, "/media/out": 404, "/media/env": 404, "/broken": 404,
	} {
		if got := ask(t, f, "GET "+path); got.status != want {
			t.Errorf("%s: got %d, want %d", path, got.status, want)
		}
	}
	check(t, f, []row{{line: "GET /all/none", status: 404}}) // a missing file needs no attention, wherever it would be
	if !f.Exposes(storage+"/public/cat") || f.Exposes(storage+"/keys") {
		t.Error("Exposes disagrees with what is served")
	}
}

func TestHasTellsAbsenceFromIgnorance(t *testing.T) {
	t.Parallel()
	f := newFolder(t, "a/page")
	for name, want := range map[string]bool{"a/page": true, "a": false, "none": false} {
		if got, err := f.Has(name); got != want || err != nil {
			t.Errorf("%s: got %t, %v", name, got, err)
		}
	}
	if got, err := (&Folder{Dir: f.Dir + "/none"}).Has("page"); got || err == nil {
		t.Errorf("without the folder: got %t, %v", got, err)
	}
	f.lookups.Add(maxLookups)
	_, resolving := f.Resolved()
	if _, err := f.Has("a/page"); !errors.Is(err, errBusy) || !errors.Is(resolving, errBusy) || f.lookups.Load() != maxLookups {
		t.Errorf("beside a hung disk: got %v and %v, with %d lookups", err, resolving, f.lookups.Load())
	}
}

func TestResolvedFollowsALinkToTheFolder(t *testing.T) {
	t.Parallel()
	dir := resolve(newFolder(t, "page").Dir)
	must(t, os.Symlink(dir, dir+"-link"))
	for _, f := range []*Folder{{Dir: dir}, {Dir: dir + "-link"}} {
		r, err := f.Respond(newRequest("GET /none"))
		must(t, err)
		if got, err := f.Resolved(); got != dir || err != nil || !r.Absent() || r.MetNoLink() != hasNoLinks(f.Dir) {
			t.Errorf("%s: got %s, %v, and for a missing file %v", f.Dir, got, err, r.Reason)
		}
	}
}

func TestAnotherIndexComesAfterTheUsualOneAndCanBeWithheld(t *testing.T) {
	t.Parallel()
	f := newFolder(t, "a/index.html", "a/other", "b/other", "c/other")
	f.OtherIndex, f.Withhold = "other", func(c Candidate) error {
		if c.Name == "c/other" {
			return errors.New("withheld")
		}
		return nil
	}
	check(t, f, []row{{line: "GET /a/", status: 200, body: "a/index.html"}, {line: "GET /b/", status: 200, body: "b/other"}, {line: "GET /c", status: 301}})
	if got := ask(t, f, "GET /c/"); got.status != 404 || !got.warns {
		t.Errorf("got %+v", got)
	}
}
