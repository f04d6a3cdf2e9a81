package proxy_test

import (
	"testing"
	"testing/synctest"
	"time"

	"outrider/integration/testkit/faketime"
)

func TestAClientThatGivesUpOnASilentBackendCountsAsAnErrorOfTheCluster(t *testing.T) {
	faketime.Parallel(t)
	const post = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nab"
	for name, row := range map[string]struct {
		parts   []string
		pause   time.Duration // after each part
		leave   func(*client)
		isError bool
	}{
		"FIN":                    {[]string{getRoot}, 10 * time.Millisecond, func(c *client) { c.fin() }, true},
		"reset":                  {[]string{getRoot}, 2 * time.Second, (*client).reset, true},
		"reset after an upload":  {[]string{post, "cd"}, 2 * time.Second, (*client).reset, true},
		"early reset":            {[]string{getRoot}, 10 * time.Millisecond, (*client).reset, true},
		"reset during an upload": {[]string{post}, 2 * time.Second, (*client).reset, false},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := newSidecar(t, to(newUpstream(t, func(c *far) { _ = c.awaitClose() })))
				sc.cluster.Load() // begins to measure
				c := dialRaw(t, sc.addr)
				for _, part := range row.parts {
					c.send(part)
					time.Sleep(row.pause)
				}
				row.leave(c)
				time.Sleep(2 * usualSettings().Limits.HalfClose)
				synctest.Wait()
				sc.cluster.Tick()
				if load := sc.cluster.Load(); (load.Errors > 0) != row.isError || load.InFlight != 0 {
					t.Errorf("the load is %+v", load)
				}
			})
		})
	}
}
