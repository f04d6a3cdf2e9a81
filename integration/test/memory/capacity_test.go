//go:build integration && linux

package memory

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// TestCapacity tries each cell of the manual's table for choosing a memory limit. make capacity runs it.
func TestCapacity(t *testing.T) {
	columns := [...]setup{{limit: 64}, {limit: 256}, {limit: 256, withApp: true}}
	for _, row := range []struct {
		name, url string
		load      func(*testing.T, *sidecar, int)
		counts    [len(columns)]int
	}{
		{"connections", plainURL, keepOpen("/", nil), [...]int{10000, 19000, 4000}},
		{"TLS connections", tlsURL, keepOpen("/", nil), [...]int{250, 1000, 125}},
		{"event streams", plainURL, keepOpen("/events", nil), [...]int{350, 1400, 175}},
		{"WebSockets", plainURL, keepOpen("/websocket", http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}), [...]int{3000, 12000, 3000}},
		{"slow transfers", plainURL, func(t *testing.T, s *sidecar, n int) { crowd{size: n, pauseAfter: video}.gather(t, s) }, [...]int{100, 300, 30}},
		{"visitors", tlsURL, visit, [...]int{30, 60, 15}},
	} {
		for i, column := range columns {
			t.Run(fmt.Sprintf("%d %s in %d MiB, app %v", row.counts[i], row.name, column.limit, column.withApp), func(t *testing.T) {
				column.url = row.url
				s := startSidecar(t, column)
				s.serveBystander(t)
				row.load(t, s, row.counts[i])
			})
		}
	}
}

// keepOpen returns a load of clients that each send one request, and then stay idle.
func keepOpen(path string, header http.Header) func(*testing.T, *sidecar, int) {
	return func(t *testing.T, s *sidecar, n int) {
		u := newUsers(t)
		var open atomic.Int64
		for i := 1; i <= n; i++ {
			u.start(func() error {
				return newClient(u.ctx, near, s.url).get(path, header, func(body io.Reader) error {
					open.Add(1)
					return discard(body)
				})
			})
			if i%25 == 0 || i == n {
				u.await("clients have a response", &open, i)
			}
		}
		u.stay(3 * time.Second)
		if got := metric(t, "outrider_client_connections"); got < n {
			t.Errorf("only %d of %d connections are still open", got, n)
		}
	}
}

func TestCapacityOfTheDiskForAnUpload(t *testing.T) {
	const path, size = "/tmp/upload", 500 * mib
	write(path, "")
	must(os.Truncate(path, size))
	s := startSidecar(t, setup{cluster: plainBackend + ", buffer: true", settings: "limits: { disk_buffers: 1GiB }\nstate_dir: " + disk + "/state"})
	s.serveBystander(t)
	err := newClient(t.Context(), near, s.url).upload(path, s.backend, func(body io.Reader) error {
		_, err := io.CopyN(io.Discard, body, size)
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
