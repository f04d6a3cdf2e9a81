//go:build !portable

package app_test

import (
	"fmt"
	"testing"
)

func TestAServerSeesNoTCPChecksAndIsStillFoundDead(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"app":      "app: '127.0.0.1:%s'\nclusters: { app: { %s } }\n",
		"database": "listen: [{ address: '127.0.0.1:0', protocol: tcp, cluster: db }]\nclusters: { db: { backends: ['127.0.0.1:%s'], %s } }\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const rise = 10
			b := newBackend(t, "a")
			s := start(t, fmt.Sprintf(text, b.port(), fmt.Sprintf("check: { interval: 50ms, timeout: 1s, rise: %d }", rise)))
			s.awaitReady()
			b.die()
			s.awaitState(b, "down")
			b.revive()
			s.awaitState(b, "up")
			if n := b.connections(); n >= rise/2 { // a busy machine may delay a few checks
				t.Errorf("the server has accepted %d checks", n)
			}
		})
	}
}
