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
	f.lookups.Add(maxLookups)
	_, resolving := f.Resolved()
	if _, err := f.Has("a/page"); !errors.Is(err, errBusy) || !errors.Is(resolving, errBusy) || f.lookups.Load() != maxLookups {
		t.Errorf("beside a hung disk: got %v and %v, with %d lookups", err, resolving, f.lookups.Load())
	}
}
