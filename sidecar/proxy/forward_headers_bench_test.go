package proxy

import (
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// BenchmarkForwarded measures the X-Forwarded fields of an untrusted client.
func BenchmarkForwarded(b *testing.B) {
	x := readExchange(b, "GET /one/two?x=1 HTTP/1.1\r\nHost: 127.0.0.1:6188\r\nUser-Agent: curl/7.88.1\r\nAccept: */*\r\n\r\n")
	var dst []byte
	b.ReportAllocs()
	for b.Loop() {
		dst = x.appendForwarded(dst[:0])
	}
}

// BenchmarkUpstreamHead measures the whole head that the backend gets.
func BenchmarkUpstreamHead(b *testing.B) {
	x := readExchange(b, "GET /one/two?x=1 HTTP/1.1\r\nHost: 127.0.0.1:6188\r\nUser-Agent: curl/7.88.1\r\nAccept: */*\r\n\r\n")
	var dst []byte
	b.ReportAllocs()
	for b.Loop() {
		dst = x.appendRequestHead(dst[:0])
	}
}

// BenchmarkVia measures loop detection.
func BenchmarkVia(b *testing.B) {
	x := readExchange(b, "GET /one/two?x=1 HTTP/1.1\r\nHost: 127.0.0.1:6188\r\nUser-Agent: curl/7.88.1\r\nAccept: */*\r\n\r\n")
	var dst []byte
	b.ReportAllocs()
	for b.Loop() {
		if x.req.PassedBy(x.head, x.settings.Name) {
			b.Fatal("a loop")
		}
		dst = x.appendVia(dst[:0])
	}
}

// BenchmarkSummary measures the summary for access log and metrics, which reads the
// clock six times.
func BenchmarkSummary(b *testing.B) {
	x := readExchange(b, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
	x.settings.Steps, x.server.started, x.client.server = true, time.Now(), x.server
	b.ReportAllocs()
	for b.Loop() {
		x.started = x.server.clock()
		for p := summary.Routing; p <= summary.Answering; p++ {
			x.reach(p)
		}
		x.summarise()
	}
}

// BenchmarkLimits measures the timeouts of an exchange; each is a number in a
// connection.
func BenchmarkLimits(b *testing.B) {
	x := readExchange(b, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
	x.policy = &cluster.Policy{Response: time.Second, StreamIdle: time.Second}
	var client, backend stream.Conn
	b.ReportAllocs()
	for b.Loop() {
		backend.SetReadLimit(x.capTimeout(x.policy.Response))
		backend.SetWriteLimit(x.capTimeout(x.policy.StreamIdle))
		backend.SetReadLimit(x.policy.StreamIdle)
		client.SetWriteLimit(x.policy.StreamIdle)
		client.SetReadLimit(x.policy.StreamIdle)
	}
}

// BenchmarkRequestID measures the generation of a request id.
func BenchmarkRequestID(b *testing.B) {
	x := readExchange(b, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
	b.ReportAllocs()
	for b.Loop() {
		x.makeID()
	}
}

// readExchange returns an exchange that has read a request of an untrusted client.
func readExchange(b *testing.B, head string) *exchange {
	b.Helper()
	x := new(exchange)
	x.server, x.settings, x.listener = new(Server), &Settings{Name: "outrider"}, new(ListenerSettings)
	x.client = &client{listener: new(Listener), ip: "127.0.0.1"}
	x.policy, x.head = new(cluster.Policy), []byte(head)
	if done, err := x.req.Parse(x.head, http1.Limits{Head: 64 << 10, Fields: 128}); !done || err != nil {
		b.Fatal(done, err)
	}
	return x
}
