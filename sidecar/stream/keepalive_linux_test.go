//go:build !portable

package stream_test

import (
	"testing"

	"golang.org/x/sys/unix"

	"outrider/integration/tools/poll"
	"outrider/sidecar/stream"
)

func TestTheSweepTurnsKeepAliveOnInTheKernel(t *testing.T) {
	t.Parallel()
	overBoth(t, func(t *testing.T, l *stream.Loop) {
		t.Parallel()
		c, _ := pair(t, l)
		c.PlanKeepAlive()
		poll.Until(t, "the first probe is due after a minute of silence", func() bool {
			var on, idle int
			c.WithSocket(func(fd int) {
				on, _ = unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE)
				idle, _ = unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
			})
			return on == 1 && idle == 60
		})
	})
}
