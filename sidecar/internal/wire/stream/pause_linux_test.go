//go:build !portable

package stream

import (
	"math"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAPooledConnectionIsCheckedWhileThePollerIsBehind(t *testing.T) {
	client, _ := handDriven(t)
	pooled, far := handDriven(t)
	pooled.StillIdle(&client.Conn) // a client's first request always asks the kernel
	pooled.Park(func(*Conn) { t.Error("an event was delivered") })
	_ = unix.Shutdown(far, unix.SHUT_WR)
	pooled.loop.polledAt.Store(-tickMillis)
	if !pooled.Unpark() || !pooled.HungUp() || pooled.StillIdle(&client.Conn) {
		t.Error("the end of the connection was not noticed without its event")
	}
}

func TestAPooledConnectionIsCheckedForAClientsFirstRequest(t *testing.T) {
	client, _ := handDriven(t)
	pooled, far := handDriven(t)
	pooled.Park(func(*Conn) { t.Error("an event was delivered") })
	_, _ = unix.Write(far, []byte("unsolicited"))
	pooled.loop.polledAt.Store(math.MaxInt32) // the poller never seems behind
	if !pooled.Unpark() || pooled.StillIdle(&client.Conn) {
		t.Error("the input was not noticed without its event")
	}
}

func TestTheLoopDeliversPendingEventsOfManyConnections(t *testing.T) {
	first, _ := handDriven(t)
	l := first.loop
	var all []*Conn
	for range batchSize + 1 {
		fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		_ = unix.Close(fds[1])
		c, err := l.poller.adopt(fds[0], first.peer)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		all = append(all, c)
	}
	l.poller.deliverPending()
	for i, c := range all {
		if !c.Ended() {
			t.Fatalf("connection %d did not get its event", i)
		}
	}
}
