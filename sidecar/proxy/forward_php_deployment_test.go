package proxy_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/memnet"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/source/php"
)

func TestUploadRunsInTheReleaseThatIsCurrentAtItsEnd(t *testing.T) {
	site := func(dir string) *php.Site { return php.NewSite(php.Options{Dir: dir, Run: []string{"*.php"}}) }
	inMemory(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{"r1/index.php": {}, "r2/index.php": {}, "r3/other.php": {}}); err != nil {
			t.Fatal(err)
		}
		deploy := func(release string) {
			if err := errors.Join(os.Symlink(release, dir+"/next"), os.Rename(dir+"/next", dir+"/current")); err != nil {
				t.Fatal(err)
			}
		}
		app, runs := recordingPHP(t, 0)
		sc := newSidecar(t, to(app), withPHP(t), policy(func(p *cluster.Policy) { p.PHP = site(dir + "/current") }))
		reload := func(release string) {
			reloaded := *sc.cluster.Policy()
			reloaded.PHP = site(dir + "/" + release)
			sc.cluster.SetPolicy(&reloaded)
		}
		uploadAcross := func(change func(string), release string) *answer {
			deploy("r1")
			c := beginUpload(t, sc, heldOnDisk-1, heldOnDisk)
			synctest.Wait()
			change(release)
			return c.send("!").response()
		}
		if a := uploadAcross(deploy, "r3"); a.StatusCode != http.StatusNotFound {
			t.Errorf("a file that the release lacks gets %d", a.StatusCode)
		}
		for _, change := range []func(string){deploy, reload} {
			expectOK(t, uploadAcross(change, "r2"))
			if r := <-runs; !strings.HasSuffix(r.variables["SCRIPT_FILENAME"], "/r2/index.php") || len(r.body) != heldOnDisk {
				t.Errorf("%s got %d bytes", r.variables["SCRIPT_FILENAME"], len(r.body))
			}
		}
	})
}

func TestStopLogsABodyThatItCutsOnItsWayToPHP(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		for size, want := range map[int]int{5: 0, 2 * memnet.Window: 1} {
			log, logging := logged()
			sc := newSidecar(t, to(newUpstream(t, func(c *far) { <-c.gone })), withPHP(t), logging)
			beginUpload(t, sc, size, size)
			synctest.Wait()
			grace, cancel := context.WithTimeout(t.Context(), time.Second)
			sc.Shutdown(grace)
			cancel()
			if lines := entriesAbout(log, "shutdown.grace"); len(lines) != want {
				t.Errorf("a body of %d bytes is logged %d times", size, len(lines))
			}
		}
	})
}
