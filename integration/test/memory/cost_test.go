//go:build integration && linux

package memory

import (
	"fmt"
	"testing"
)

// BenchmarkOrdinaryDay reports the sidecar's instructions for a request of fast clients, including the kernel's.
// In the larger container, the buffers of all these clients may grow.
// To compare releases, give make memory the other program as FLAGS='-program FILE -bench .'.
func BenchmarkOrdinaryDay(b *testing.B) {
	for _, c := range []struct {
		name, path        string
		clients, requests int
	}{{"empty", "/", 8, 500}, {"page", "/page", 8, 250}, {"photo", "/photo", 16, 25}, {"large", "/large", 1, 8}, {"four large", "/large", 4, 2}} {
		for _, limit := range []int{64, 1024} {
			b.Run(fmt.Sprintf("%s/%d MiB", c.name, limit), func(b *testing.B) {
				s := startSidecar(b, setup{limit: limit})
				before := s.cpuTime()
				getRepeatedly(b, s, c.path, c.clients, b.N*c.requests)
				b.ReportMetric(float64(s.cpuTime()-before)/float64(b.N*c.clients*c.requests), "instructions/request")
			})
		}
	}
}
