//go:build !portable

package check

import (
	"context"
	"net"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"outrider/integration/testkit/program"
	"outrider/sidecar/internal/base/cause"
	"outrider/sidecar/netaddr"
)

// A server that accepts slowly is busy, not down.
func TestACheckWaitsForRoomInTheQueueOfAUnixSocket(t *testing.T) {
	path := filepath.Join(program.SocketFolder(t), "s")
	ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	raw, err := ln.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := raw.Control(func(fd uintptr) { _ = syscall.Listen(int(fd), 0) }); err != nil {
		t.Fatal(err)
	}
	for range 100 {
		nc, err := net.Dial("unix", path)
		if err != nil {
			break
		}
		defer nc.Close()
	}
	check := func(allowed time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), allowed)
		defer cancel()
		return TCP{}.Check(ctx, netaddr.Unix(path))
	}
	if err := check(50 * time.Millisecond); !cause.Timeout(err) {
		t.Errorf("while the queue is full: %v", err)
	}
	go func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			_ = nc.Close()
		}
	}()
	if err := check(20 * time.Second); err != nil {
		t.Errorf("after that: %v", err)
	}
}
