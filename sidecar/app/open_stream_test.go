package app_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

func TestOpenStreamsDoNotKeepOldVersionsOfTheDataInMemory(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	const size, warmUp, updates = 512 << 10, 12, 12
	b := newBackend(t, "events")
	b.does(func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	data := filepath.Join(t.TempDir(), "data.json")
	writeData := func(n int) {
		writeFile(t, data, fmt.Sprintf(`{"cluster": "one", "version": "v%d", "key": %q, "rest": %q}`, n, strings.Repeat("k", 2000), strings.Repeat("x", size)))
	}
	writeData(0)
	s := startScript(t, `function route(req, ctx) {
		return { cluster: ctx.data.cluster, requestHeaders: { key: ctx.data.key }, responseHeaders: { version: ctx.data.version }, on: { 503: "one" } };
	}`, fmt.Sprintf("script: { data: %q }\nclusters: { one: { backends: %s } }\n", data, list(b)))

	var before int64
	for n := 1; n <= warmUp+updates; n++ {
		writeData(n)
		if err := s.Reload(t.Context(), admin.Manual); err != nil {
			t.Fatal(err)
		}
		stream, err := (&http.Client{Transport: s.client.Transport}).Get("http://" + s.addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = stream.Body.Close() })
		if got := stream.Header.Get("Version"); got != fmt.Sprint("v", n) {
			t.Fatalf("version %q has routed stream %d", got, n)
		}
		if n == warmUp { // the versions that are kept for a rollback exist by now
			before = liveHeap()
		}
	}
	if growth := liveHeap() - before; growth > updates*size/2 {
		t.Errorf("the heap has grown by %d KiB in %d updates", growth>>10, updates)
	}
}
