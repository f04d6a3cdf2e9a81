package heap

import (
	"fmt"
	"math"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"outrider/integration/testkit/poll"
	"outrider/sidecar/internal/wire/stream"
)

func TestBesideAnAppTheSidecarPlansWithASmallShareOfTheLimit(t *testing.T) {
	for limit, want := range map[int64]int64{0: 0, 24: 24, 128: 32, 256: 32, 4096: 512} {
		if got := shareBesideApp(limit<<20) >> 20; got != want {
			t.Errorf("the share of %d MiB is %d MiB, want %d", limit, got, want)
		}
	}
}

// collectBelow sets the garbage collector's limit until the end of the test.
func collectBelow(t *testing.T, limit int64) {
	before := debug.SetMemoryLimit(limit)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
}

func TestClientsAndTheirDataLowerTheCollectorsLimitUntilTheyLeave(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	collectBelow(t, 1024<<20)
	var clients, data atomic.Int64
	var running sync.WaitGroup
	running.Go(func() {
		LeaveRoomForSockets(t.Context(), func() int64 { return clients.Load() * stream.SocketCost }, data.Load)
	})
	t.Cleanup(running.Wait)
	for _, step := range []struct{ clients, data, mebibytes int64 }{{10240, 0, 1004}, {10240, 1, 1002}, {10240, 100, 896}, {0, 0, 1024}} {
		clients.Store(step.clients)
		data.Store(step.data << 20)
		poll.Until(t, fmt.Sprintf("%d clients leave %d MiB", step.clients, step.mebibytes), func() bool {
			runtime.GC()
			return debug.SetMemoryLimit(-1) == step.mebibytes<<20
		})
	}
}

func TestClosedSocketsKeepTheirRoomUntilTheirClientsCanBeBack(t *testing.T) {
	var p peak
	began := time.Now()
	for _, step := range []struct {
		after       time.Duration
		value, want int64
	}{{0, 5, 5}, {time.Second, 9, 9}, {time.Second + returnTime, 1, 9}, {2*time.Second + returnTime, 2, 2}} {
		if got := p.add(step.value, began.Add(step.after)); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}

func TestSocketsLeaveRoomForGarbageWithinTheGoal(t *testing.T) {
	for needed, want := range map[int64]int64{10: 44, 40: 44, 50: 54, 62: 64, 90: 64} {
		if got := limitBesideSockets(64<<20, needed<<20, 20<<20) >> 20; got != want {
			t.Errorf("with %d MiB in use, the limit is %d MiB, want %d", needed, got, want)
		}
	}
}

func TestNeededMemoryCountsLiveObjectsButNoGarbage(t *testing.T) {
	const size = 64 << 20 // far more than other tests leave behind
	kept := make([]byte, size)
	runtime.GC()
	with := neededMemory()
	runtime.KeepAlive(kept)
	runtime.GC()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.KeepAlive(make([]byte, size))
	if without := neededMemory(); with < size || without > with-size/2 {
		t.Errorf("%d MiB with a live object, %d MiB with as much garbage", with>>20, without>>20)
	}
}

func TestClientsNeitherLowerGOMEMLIMITNorCreateALimit(t *testing.T) {
	for variable, limit := range map[string]int64{"1GiB": 1 << 30, "": math.MaxInt64} {
		t.Setenv("GOMEMLIMIT", variable)
		collectBelow(t, limit)
		var returned atomic.Bool
		go func() {
			LeaveRoomForSockets(t.Context(), func() int64 { return 1000 }, nil)
			returned.Store(true)
		}()
		poll.Until(t, "the limit is left alone with GOMEMLIMIT="+variable, returned.Load)
		if got := debug.SetMemoryLimit(-1); got != limit {
			t.Errorf("with GOMEMLIMIT=%s, the limit is %d, want %d", variable, got, limit)
		}
	}
}
