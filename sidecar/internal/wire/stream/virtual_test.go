package stream_test

import (
	"testing"

	"outrider/sidecar/internal/wire/stream"
)

func TestAWaitingVirtualConnectionIsNoSocket(t *testing.T) {
	l, v := stream.NewNetLoop(), new(stream.Virtual)
	v.Init(newEager(nil, ""), nil)
	v.OpenInMemory(l)
	if v.Enlist(); l.Open() != 0 || l.Listed() != 1 {
		t.Errorf("%d sockets among %d connections", l.Open(), l.Listed())
	}
	if v.Close(); l.Open() != 0 || l.Listed() != 0 {
		t.Errorf("after its end, %d sockets among %d connections", l.Open(), l.Listed())
	}
}
