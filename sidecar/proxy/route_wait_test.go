package proxy_test

import (
	"testing"
	"time"

	"outrider/sidecar/proxy"
)

func TestABusyRouterSkipsOnlyReadsWhoseClientHasLeft(t *testing.T) {
	for name, row := range map[string]struct {
		request       string
		leaves, skips bool
	}{
		"a client that waits":  {getRoot, false, false},
		"a GET without client": {getRoot, true, true},
		"a POST without one":   {postHello, true, false},
	} {
		runRow(t, name, true, func(t *testing.T) {
			waited := make(chan error, 1)
			sc := newSidecar(t, routed(asked{limit: time.Second, route: func(r *proxy.Request) proxy.Decision {
				waited <- r.WaitForTurn(func() { time.Sleep(5 * time.Second) })
				if r.Waited() > 0 {
					t.Error("the wait does not count as time for routing")
				}
				return says("on time")
			}}))
			c := dialRaw(t, sc.addr).send(row.request)
			if row.leaves {
				c.close()
			} else if a := c.response(); a.body != "on time" {
				t.Errorf("got %q", a.body)
			}
			if err := <-waited; (err != nil) != row.skips {
				t.Errorf("WaitForTurn returned %v", err)
			}
		})
	}
}
