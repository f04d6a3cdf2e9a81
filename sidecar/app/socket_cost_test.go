package app_test

import (
	"net/http"
	"testing"

	"outrider/sidecar/app"
	"outrider/sidecar/internal/memory/overload"
)

// smallSockets is an ample container in which each socket takes a byte.
type smallSockets struct{ *overload.Container }

func (smallSockets) Limit() int64    { return 1 << 30 }
func (smallSockets) LimitHeap(int64) {}

func (smallSockets) Usage(sockets int) overload.Usage {
	return overload.Usage{Heap: 10 << 20, Container: 10<<20 + int64(sockets)}
}

func TestSocketsCountForAReloadOnlyWithWhatTheyTake(t *testing.T) {
	t.Parallel()
	clusters := twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom) + "default_cluster: one\n"
	s := start(t, clusters, func(o *app.Options) { o.Container = smallSockets{} })
	if a := s.get("/"); a.status != http.StatusOK {
		t.Fatalf("got %d", a.status)
	}
	if got := s.SocketMemory(); got == 0 || got >= overload.SocketCost {
		t.Errorf("the sockets count with %d bytes", got)
	}
}
