package folder

import (
	"errors"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// obeyPermissions makes file modes apply to the test even if root runs it. Its thread ends with it.
func obeyPermissions(t *testing.T) {
	runtime.LockOSThread()
	var none [2]unix.CapUserData
	must(t, unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]))
}

func TestDirectoriesNeedNotBeListable(t *testing.T) {
	dir := newFolder(t, "uploads/a.txt", "uploads/index.html", "closed/a.txt", "secret.txt").Dir
	must(t, os.Symlink(dir, dir+"-link"))
	for name, mode := range map[string]os.FileMode{"": 0o111, "/uploads": 0o111, "/closed": 0, "/secret.txt": 0} {
		must(t, os.Chmod(dir+name, mode))
		t.Cleanup(func() { must(t, os.Chmod(dir+name, 0o700)) })
	}
	obeyPermissions(t)
	_, err := openAt(unix.AT_FDCWD, dir+"/none", openFlags, 0)
	hasOpenat2 := !isInconclusive(err)
	for _, f := range []*Folder{{Dir: dir}, {Dir: dir + "-link"}} {
		if err := f.Check(); (err == nil) != hasOpenat2 {
			t.Errorf("the check of %s says %v", f.Dir, err)
		}
		for path, want := range map[string]int{
			"/uploads/a.txt": 200, "/uploads/": 200, "/uploads": 301, "/uploads/none": 404, "/closed/a.txt": 403, "/closed": 403, "/secret.txt": 403,
		} {
			if !hasOpenat2 {
				want = 403
			}
			if got := ask(t, f, "GET "+path); got.status != want {
				t.Errorf("%s%s: got %d, want %d", f.Dir, path, got.status, want)
			}
		}
	}
	if closed := (&Folder{Dir: dir + "/closed"}); !errors.Is(closed.Check(), os.ErrPermission) {
		t.Errorf("the check of a folder that cannot be entered says %v", closed.Check())
	}
}

func TestOlderKernelsFollowTheSameLinks(t *testing.T) {
	f := newFolder(t, "a/page", "../outside")
	for name, target := range map[string]string{"in": "a/../a/page", "out": "../outside", "back": "../dist/a/page", "absolute": f.Dir + "/a/page", "broken": "none"} {
		must(t, os.Symlink(target, f.Dir+"/"+name))
	}
	for name, want := range map[string]error{".": nil, "in": nil, "out": errOutside, "back": errOutside, "absolute": errOutside, "broken": errMissing} {
		for _, open := range []func(string) (*descriptor, error){f.openInside, f.openInRoot} {
			opened, err := open(name)
			if err == nil {
				opened.close()
			}
			if !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", name, err, want)
			}
		}
	}
}
