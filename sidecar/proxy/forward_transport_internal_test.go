package proxy

import (
	"strings"
	"testing"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/stream"
)

func TestAutoChoosesTheTransportThatHarmsNoRequest(t *testing.T) {
	const call = "Content-Type: application/grpc\r\n"
	for _, c := range []struct {
		name, fields   string
		active, window int64
		want           transport
	}{
		{"an upload", "Content-Length: 900000\r\n", 1, 0, ownSession},
		{"an upload beyond a distant window", "Content-Length: 900000\r\n", 1, 65535, preferHTTP1},
		{"chunks for a distant backend", "Transfer-Encoding: chunked\r\n", 1, 65535, preferHTTP1},
		{"one of more requests than windows fit into memory", "", 17, 0, preferHTTP1},
		{"the copy of a call", call, 17, 0, sharedSession},
		{"the same with much metadata", call + "A: " + strings.Repeat("a", 7000) + "\r\n", 1, 0, ownSession},
	} {
		x, backend := &forwarding{copyOf: []*cluster.Backend{}}, new(protocols)
		x.server, x.client, x.policy = &Server{loop: stream.NewNetLoop()}, new(client), &cluster.Policy{Protocol: cluster.Negotiated}
		x.settings = &Settings{Limits: Limits{Memory: 8 << 20, Body: 1 << 20, Head: 64 << 10, Fields: 10}}
		x.head = []byte("POST / HTTP/1.1\r\nHost: a\r\n" + c.fields + "\r\n")
		if _, err := x.req.Parse(x.head, x.settings.Limits.head()); err != nil {
			t.Fatal(err)
		}
		x.server.active.Store(c.active)
		backend.distantWindow.Store(c.window)
		if got := x.transportTo(backend); got != c.want {
			t.Errorf("%s gets transport %d, want %d", c.name, got, c.want)
		}
	}
}
