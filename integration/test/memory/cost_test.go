//go:build integration && linux

package memory

import (
	"sync/atomic"
	"testing"
)

// BenchmarkOrdinaryDay reports the sidecar's instructions for a request of fast clients, including the kernel's.
// To compare releases, give make memory the other program as FLAGS='-program FILE -bench .'.
func BenchmarkOrdinaryDay(b *testing.B) {
	for _, c := range []struct {
		name, path        string
		clients, requests int
	}{{"empty", "/", 8, 500}, {"page", "/page", 8, 250}, {"photo", "/photo", 16, 25}, {"large", "/large", 1, 8}} {
		b.Run(c.name, func(b *testing.B) {
			s, u := startSidecar(b, setup{}), newUsers(b)
			before := s.cpuTime()
			var done atomic.Int64
			for range c.clients {
				u.start(func() (err error) {
					user := newClient(u.ctx, near, s.url)
					for i := 0; i < b.N*c.requests && err == nil; i++ {
						err = user.get(c.path, nil, counted(&done, discard))
					}
					return err
				})
			}
			u.await("requests are done", &done, b.N*c.clients*c.requests)
			b.ReportMetric(float64(s.cpuTime()-before)/float64(done.Load()), "instructions/request")
		})
	}
}
