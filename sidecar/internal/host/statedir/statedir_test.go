package statedir

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/faketime"
)

// start claims a directory for a host. stop releases it, as the end of a process does.
func start(t *testing.T, parent, host string) (dir string, stop func()) {
	t.Helper()
	c := &Claims{Host: host}
	dir, err := c.Claim(parent)
	if again, _ := c.Claim(parent); err != nil || again != dir {
		t.Fatalf("%q, then %q: %v", dir, again, err)
	}
	stop = sync.OnceFunc(func() {
		ended, end := context.WithCancel(context.Background())
		end()
		c.Run(ended)
		_ = c.held[parent].Close()
	})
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
	for _, hosts := range [][]string{{"earlier", "old", "later", "new"}, {"shop", "shop", "shop", "shop"}} {
		parent := t.TempDir()
		_, stopEarlier := start(t, parent, hosts[0])
		old, stopOld := start(t, parent, hosts[1])
		_, stopLater := start(t, parent, hosts[2])
		stopEarlier()
		stopLater()
		stopOld()
		if dir, _ := start(t, parent, hosts[3]); dir != old {
			t.Errorf("%v: %s, want %s", hosts, dir, old)
		}
	}
}

func TestANewContainerGetsTheDirectoryOfOneThatWasKilled(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		parent := t.TempDir()
		_, stopRemoved := start(t, parent, "removed")
		killed := &Claims{Host: "killed"}
		old, err := killed.Claim(parent)
		if err != nil {
			t.Fatal(err)
		}
		go killed.Run(t.Context())
		synctest.Sleep(time.Second)
		stopRemoved()
		synctest.Sleep(markInterval)
		_ = killed.held[parent].Close()
		if dir, _ := start(t, parent, "new"); dir != old {
			t.Errorf("%s, want %s", dir, old)
		}
	})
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
