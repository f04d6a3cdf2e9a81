package folder

import (
	"os"
	"path/filepath"
	"testing"
)

func TestNoAdminTokenIsSent(t *testing.T) {
	t.Parallel()
	f := newFolder(t, "outrider-0/admin-9901.token", "ADMIN-1.Token", "admin-guide.token", "7.token")
	must(t, os.Symlink("outrider-0/admin-9901.token", f.Dir+"/link"))
	f.Fallback = "link"
	for _, path := range []string{"/outrider-0/admin-9901.token", "/ADMIN-1.Token", "/link", "/page"} {
		if got := ask(t, f, "GET "+path); got.status != 404 || !got.warns {
			t.Errorf("%s: got %+v", path, got)
		}
	}
	check(t, f, []row{{line: "GET /admin-guide.token", status: 200}, {line: "GET /7.token", status: 200}})
}

func TestWithholdLearnsWhereLinksLead(t *testing.T) {
	t.Parallel()
	dir := resolve(newFolder(t, "a/page", "../storage/cat").Dir)
	storage := filepath.Join(dir, "../storage")
	for name, target := range map[string]string{"/b": "a", "/alias": "b/page", "/absolute": dir + "/a/page", "/media": storage, "-link": dir} {
		must(t, os.Symlink(target, dir+name))
	}
	for _, top := range []string{dir, dir + "-link"} {
		var got Candidate
		f := &Folder{Dir: top, Links: []string{storage}, Withhold: func(c Candidate) error { got = c; return nil }}
		for name, want := range map[string]string{"a/page": "a/page", "b/page": "a/page", "alias": "a/page", "absolute": "a/page", "media/cat": storage + "/cat"} {
			if ask(t, f, "GET /"+name); got.Name != name || got.Target != want {
				t.Errorf("%s/%s: got %+v", top, name, got)
			}
		}
		portable, err := f.openInRoot("alias")
		must(t, err)
		must(t, f.withhold(&file{descriptor: portable, name: "alias"}))
		if portable.close(); got.Target != "a/page" {
			t.Errorf("%s, without openat2: got %+v", top, got)
		}
	}
}
