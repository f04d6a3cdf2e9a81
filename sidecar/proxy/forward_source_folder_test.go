package proxy_test

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/source/folder"
	"outrider/sidecar/proxy"
)

func TestRedirectToADirectoryKeepsTheClientsPathAndQuery(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{"docs/index.html": {}}); err != nil {
		t.Fatal(err)
	}
	sc := newSidecar(t, policy(func(p *cluster.Policy) { p.Folder = &folder.Folder{Dir: dir} }))
	sc.reroute(decided{proxy.Decision{Cluster: sc.cluster, Path: "/docs"}})
	for target, want := range map[string]string{"/manual": "/manual/", "/manual?page=2": "/manual/?page=2"} {
		a := sc.ask(t, "GET "+target+" HTTP/1.1\r\nHost: a\r\n\r\n")
		if got := a.Header.Get("Location"); a.StatusCode != http.StatusMovedPermanently || !strings.HasSuffix(got, want) {
			t.Errorf("%s: %s to %q, want %q", target, a.Status, got, want)
		}
	}
}
