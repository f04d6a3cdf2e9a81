package statedir

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// start claims a directory for a host. stop releases it, as the end of a process does.
func start(t *testing.T, parent, host string) (dir string, stop func()) {
	t.Helper()
	c := &Claims{Host: host}
	dir, err := c.Claim(parent)
	if again, _ := c.Claim(parent); err != nil || again != dir {
		t.Fatalf("%q, then %q: %v", dir, again, err)
	}
	stop = func() { _ = c.held[parent].Close() }
	t.Cleanup(stop)
	return dir, stop
}

func TestReplicasKeepTheirDirectoriesInAnyOrderOfStarts(t *testing.T) {
	parent := t.TempDir()
	first, stopFirst := start(t, parent, "a")
	second, stopSecond := start(t, parent, "b")
	if first == second {
		t.Fatalf("both have %s", first)
	}
	stopFirst()
	stopSecond()
	for _, c := range [][2]string{{"b", second}, {"a", first}} {
		if dir, _ := start(t, parent, c[0]); dir != c[1] {
			t.Errorf("%s has %s after a restart, want %s", c[0], dir, c[1])
		}
	}
}

func TestANewContainerGetsTheDirectoryOfTheOneThatItReplaces(t *testing.T) {
	parent := t.TempDir()
	old, stopOld := start(t, parent, "old")
	_, stopOneOff := start(t, parent, "one-off")
	stopOneOff()
	stopOld()
	if dir, _ := start(t, parent, "new"); dir != old {
		t.Errorf("%s, want %s", dir, old)
	}
}

func TestContainersWithOneHostNameGetDifferentDirectories(t *testing.T) {
	parent := t.TempDir()
	first, _ := start(t, parent, "shop")
	if second, _ := start(t, parent, "shop"); second == first {
		t.Errorf("both have %s", first)
	}
}

func TestShareOpensEachVolumeToAllUsers(t *testing.T) {
	volumes := t.TempDir()
	if _, err := Share(volumes); err == nil {
		t.Error("a directory without volumes is accepted")
	}
	shop := filepath.Join(volumes, "shop")
	if err := os.Mkdir(shop, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := Share(volumes); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(shop); err != nil || info.Mode() != fs.ModeDir|fs.ModeSticky|fs.ModePerm {
		t.Errorf("%v: %v", info, err)
	}
}
