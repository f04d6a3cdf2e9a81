package record_test

import (
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"outrider/scripting"
	"outrider/scripting/internal/call/input"
	"outrider/scripting/record"
	"outrider/scripts"
)

// BenchmarkRecorded measures recording a decision of the default script. The difference
// to BenchmarkUnrecorded is 0.19 us and no allocation (2 cores, Linux, x86-64, Go 1.26;
// medians of 7: 0.54 and 0.35 us).
func BenchmarkRecorded(b *testing.B) {
	ring := record.NewRing(1000)
	benchmark(b, func(n *scripting.Inputs, d scripting.Decision) { ring.Add("v1", nil, n, d) })
}

func BenchmarkUnrecorded(b *testing.B) { benchmark(b, nil) }

func benchmark(b *testing.B, onCall func(*scripting.Inputs, scripting.Decision)) {
	log, _ := test.NewNullLogger()
	s, err := scripting.Load(scripting.Source{Name: "route.js", Code: scripts.Default}, scripting.Options{
		Log: log, Clusters: allHealthy(), OnCall: onCall,
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(s.Close)
	r := &named{method: "GET", path: "/one/some/page", id: []byte("0123456789abcdef")}
	b.ReportAllocs()
	for b.Loop() {
		s.Route(r)
	}
}

// A named request returns its id without allocating, like the requests of the proxy.
type named struct {
	testRequest
	id []byte
}

func (n *named) AppendID(to []byte) []byte { return append(to, n.id...) }

// BenchmarkCredential measures recording a decision that repeats a credential of the request.
func BenchmarkCredential(b *testing.B) {
	const credential = "Bearer made-up-0123456789"
	ring := record.NewRing(1000)
	n := &scripting.Inputs{Has: input.ReadPath, Path: "/some/page", Headers: []input.NamedValue{{Name: "authorization", Value: credential, Present: true}}}
	d := scripting.Decision{Cluster: "one", Limit: &scripting.Limit{Key: credential, Rate: "1/s"}}
	b.ReportAllocs()
	for b.Loop() {
		ring.Add("v1", nil, n, d)
	}
}
