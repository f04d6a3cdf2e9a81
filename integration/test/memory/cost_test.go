//go:build integration && linux

package memory

import "testing"

// BenchmarkOrdinaryDay reports the sidecar's instructions for a request of fast clients, including the kernel's.
// To compare releases, give make memory the other program as FLAGS='-program FILE -bench .'.
func BenchmarkOrdinaryDay(b *testing.B) {
	for _, c := range []struct {
		name, path        string
		clients, requests int
	}{{"empty", "/", 8, 500}, {"page", "/page", 8, 250}, {"photo", "/photo", 16, 25}, {"large", "/large", 1, 8}, {"four large", "/large", 4, 2}} {
		b.Run(c.name, func(b *testing.B) {
			s := startSidecar(b, setup{})
			before := s.cpuTime()
			getRepeatedly(b, s, c.path, c.clients, b.N*c.requests)
			b.ReportMetric(float64(s.cpuTime()-before)/float64(b.N*c.clients*c.requests), "instructions/request")
		})
	}
}
