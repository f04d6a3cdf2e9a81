package proxy_test

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"outrider/sidecar/cluster"
)

const (
	distantRoundTrip = 50 * time.Millisecond
	distantBytes     = 10_000_000
)

// BenchmarkDistance compares HTTP/2 with HTTP/1.1, in turns, for a large body on a new connection
// with a long round trip.
func BenchmarkDistance(b *testing.B) {
	body, ca := make([]byte, distantBytes), newAuthority(b)
	app := newSecureServer(b, ca.certificate("app", time.Now().Add(time.Hour)), func(w http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); r.Method == http.MethodGet {
			_, _ = w.Write(body)
		}
	}, "h2", "http/1.1")
	protocols := [...]option{speaking(cluster.HTTP1, "http/1.1"), speaking(cluster.Negotiated, "h2", "http/1.1")}
	clients := [...]func(testing.TB) *http.Client{browse, newHTTP2Client}
	for _, row := range []struct {
		name, method  string
		body          []byte
		distantClient bool
	}{
		{"download from a distant backend", http.MethodGet, nil, false},
		{"upload to a distant backend", http.MethodPut, body, false},
		{"upload from a distant client", http.MethodPut, body, true},
	} {
		b.Run(row.name, func(b *testing.B) {
			var took [2]time.Duration
			for b.Loop() {
				for version := range took {
					client, addr := browse(b), newSidecar(b, at(distant(b, app.addr.String())), secured("app", ca), protocols[version]).addr
					if row.distantClient {
						client, addr = clients[version](b), distant(b, newSidecar(b, at(app.addr), secured("app", ca), protocols[0]).addr).String()
					}
					took[version] += timeOf(b, client, newRequest2(b, row.method, "http://"+addr, bytes.NewReader(row.body)))
				}
			}
			b.ReportMetric(float64(took[0].Milliseconds())/float64(b.N), "ms/h1")
			b.ReportMetric(float64(took[1].Milliseconds())/float64(b.N), "ms/h2")
			b.ReportMetric(float64(took[1])/float64(took[0]), "h2/h1")
		})
	}
}

func timeOf(b *testing.B, client *http.Client, request *http.Request) time.Duration {
	began := time.Now()
	response, err := client.Do(request)
	if err != nil {
		b.Fatal(err)
	}
	defer response.Body.Close()
	if _, err := io.Copy(io.Discard, response.Body); err != nil || response.StatusCode != http.StatusOK {
		b.Fatal(response.Status, err)
	}
	return time.Since(began)
}

// distant returns a relay that adds distantRoundTrip, also for connecting. It does not limit the
// bandwidth, and has no slow start.
func distant(t testing.TB, to string) netip.AddrPort {
	return newUpstream(t, func(c *far) {
		<-time.After(distantRoundTrip)
		other, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		go copyLate(other, c.nc)
		copyLate(c.nc, other)
	}).addr
}

func copyLate(to, from net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	wire := make(chan packet, 1<<12)
	go func() {
		defer close(wire)
		for buf := make([]byte, 256<<10); ; {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			wire <- packet{bytes.Clone(buf[:n]), time.Now().Add(distantRoundTrip / 2)}
		}
	}()
	defer to.Close()
	for p := range wire {
		<-time.After(time.Until(p.due))
		_, _ = to.Write(p.data)
	}
}
