package overload

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"outrider/integration/testkit/faketime"
	"outrider/integration/testkit/seed"
)

const mib = 1 << 20

// model is a container with its server, as the Memory and the Host of a Guard.
type model struct {
	limit, app             int64
	requests               int64 // a part of live
	live, garbage          int64
	buffers                int64 // all of them belong to slow clients
	unix                   int64
	freeBuffers            bool
	sockets, tunnels, idle int
	heapLimit, growth      int64
	readings, collections  int
}

func newModel(limit int64) (*model, *Guard) {
	m := &model{limit: limit, live: 9 * mib}
	return m, New(m, m)
}

func (m *model) used() int64 {
	return m.app + m.live + m.garbage + m.buffers + int64(m.sockets)*SocketCost
}

func (m *model) Limit() int64                  { return m.limit }
func (m *model) LimitHeap(bytes int64)         { m.heapLimit = bytes }
func (m *model) Collect()                      { m.garbage, m.collections = 0, m.collections+1 }
func (*model) ReleaseUnused()                  {}
func (m *model) RequestMemory() int64          { return m.requests }
func (m *model) InUnixSockets() int64          { return m.unix }
func (*model) ShrinkCode()                     {}
func (*model) NextCollection() <-chan struct{} { return nil }
func (m *model) Sockets() (all, clients, longLived int) {
	return m.sockets, m.sockets - m.tunnels, m.tunnels
}

func (m *model) Usage(int) Usage {
	m.readings++
	return Usage{Container: m.used(), Buffers: m.buffers, Heap: m.live + m.garbage, Garbage: m.garbage, FreeBuffers: m.freeBuffers}
}

func (m *model) LimitGrowth(bytes int64) { m.growth = bytes }

func (m *model) EvictIdle() bool {
	if m.idle == 0 {
		return false
	}
	m.idle, m.sockets = m.idle-1, m.sockets-1
	return true
}

func (m *model) ResetSlowest(bytes, spared int64) bool {
	freed := max(min(bytes, m.buffers-spared), 0)
	m.buffers -= freed
	return freed > 0
}

// addTunnels opens WebSockets of the measured size until one is refused, and returns their number.
func (m *model) addTunnels(g *Guard) (n int) {
	for ; g.Admit(LongLived, 0); n++ {
		<-time.After(time.Millisecond)
		m.sockets, m.tunnels, m.live = m.sockets+2, m.tunnels+1, m.live+5<<10
	}
	return n
}

func TestLongLivedConnectionsAreRefusedFirstAndTheAppsLast(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		if n := m.addTunnels(g); n < 3000 || m.used() > 54*mib {
			t.Fatalf("%d tunnels take %d MiB", n, m.used()/mib)
		}
		for _, p := range []Priority{Connection, FromApp} {
			n := 0
			for ; g.Admit(p, 0); n++ {
				m.sockets++
			}
			if n < 100 || m.growth < 0 && p == Connection {
				t.Errorf("priority %d admits %d further connections, and leaves %d bytes for requests", p, n, m.growth)
			}
		}
	})
}

func TestNoBurstOfConnectionsOutrunsTheReadings(t *testing.T) {
	seed.Check(t, func(r *rapid.T) {
		faketime.Property(r, func(r *rapid.T) {
			m, g := newModel(rapid.Int64Range(64, 256).Draw(r, "limit") * mib)
			size := rapid.Int64Range(4<<10, inputCost-SocketCost).Draw(r, "size")
			for g.Admit(Connection, 0) {
				m.sockets, m.buffers = m.sockets+1, m.buffers+size
			}
			if free := m.limit - m.used(); free < 7*mib {
				r.Errorf("only %d bytes are free", free)
			}
		})
	})
}

func TestAnAppCannotTakeTheSidecarsShare(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(256 * mib)
		m.app = 220 * mib
		if n := m.addTunnels(g); n < 1500 || m.used() > m.limit {
			t.Errorf("%d tunnels beside the app take the container to %d MiB", n, m.used()/mib)
		}
		m.app = 20 * mib
		<-time.After(time.Second)
		if n := m.addTunnels(g); n < 10000 {
			t.Errorf("only %d further tunnels fit after the app has shrunk", n)
		}
	})
}

func TestAFullContainerStillServesAFewClients(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.live = 60 * mib
		if n := m.addTunnels(g); n != fewSockets/2 {
			t.Errorf("%d tunnels are admitted", n)
		}
	})
}

func TestIdleConnectionsMakeRoomForNewOnes(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.sockets, m.idle = 7000, 7000
		if n := m.addTunnels(g); n < 2000 || m.idle > fewSockets {
			t.Errorf("%d tunnels are admitted, and %d connections are still idle", n, m.idle)
		}
	})
}

func TestHandshakesInProgressRefuseNoClient(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.addTunnels(g)
		if !g.Admit(LongLived, mib) {
			t.Error("refused")
		}
	})
}

func TestGarbageIsCollectedBeforeAClientIsRefusedButNotForEachOne(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.sockets, m.garbage = 1000, 45*mib
		if m.addTunnels(g); m.garbage > 0 {
			t.Error("the garbage is still there")
		}
		collections, readings := m.collections, m.readings
		for range 1000 {
			g.Admit(LongLived, 0)
		}
		if m.collections > collections || m.readings > readings {
			t.Errorf("refusals have caused %d collections and %d readings", m.collections-collections, m.readings-readings)
		}
	})
}

func TestSocketsLowerTheHeapLimitButNeverBelowWhatIsLive(t *testing.T) {
	for _, c := range []struct{ sockets, live, buffers, want int64 }{{0, 9, 0, 54}, {2560, 9, 0, 34}, {0, 9, 4, 46}, {2560, 36, 0, 39}} {
		m, g := newModel(64 * mib)
		m.sockets, m.live, m.buffers = int(c.sockets), c.live*mib, c.buffers*mib
		if g.NoteEvents(1); m.heapLimit/mib != c.want {
			t.Errorf("%+v: the limit is %d MiB", c, m.heapLimit/mib)
		}
	}
}

func TestFillingSocketsResetTheSlowestClientsInTime(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.addTunnels(g)
		for range 1000 {
			m.buffers += 64 * 16 << 10
			<-time.After(time.Millisecond)
			if g.NoteEvents(64); m.used() > 61*mib {
				t.Fatalf("the container has %d MiB", m.used()/mib)
			}
		}
	})
}

func TestASidecarWithRoomRarelyReads(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		for range 1000 { // 100,000 events in a second
			<-time.After(time.Millisecond)
			g.NoteEvents(100)
		}
		if m.readings > 100 {
			t.Errorf("%d readings", m.readings)
		}
	})
}

func TestPagesAreServedAlthoughTheSidecarHasGrownSinceItsLastTunnel(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.addTunnels(g)
		m.live += 6 * mib
		<-time.After(time.Second)
		if !g.Admit(Connection, 0) {
			t.Error("refused")
		}
	})
}

func TestAnAppThatHasGrownIsSeenWithinASecond(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(256 * mib)
		g.NoteEvents(1)
		m.app = 180 * mib
		<-time.After(time.Second)
		g.Expire()
		if g.NoteEvents(1); m.growth > 64*mib {
			t.Errorf("requests may take %d MiB", m.growth/mib)
		}
	})
}

func TestTunnelsDoNotTakeThePlaceOfTheLastIdleConnections(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.addTunnels(g)
		m.sockets, m.idle = m.sockets+100, 100
		if n := m.addTunnels(g); n > 0 {
			t.Errorf("%d further tunnels are admitted", n)
		}
	})
}

func TestABurstOfRequestsClosesNoIdleConnection(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.sockets, m.idle, m.live, m.requests = 5000, 5000, 40*mib, 25*mib
		admitted := g.Admit(Connection, 0)
		if g.look(0); admitted || m.idle < 5000 {
			t.Errorf("admitted: %t; %d connections are left", admitted, m.idle)
		}
	})
}

func TestASmallCrowdFitsBesideALargeHeap(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.live = 50 * mib
		if n := m.addTunnels(g); n < 350 || m.used() > 58*mib {
			t.Errorf("%d tunnels take the container to %d MiB", n, m.used()/mib)
		}
		if !g.Admit(Connection, 0) || m.growth < 0 {
			t.Errorf("a page is refused, or has to wait: requests may take %d bytes", m.growth)
		}
	})
}

// fillBuffers lets the buffers grow at once, and then rest. It returns the model as it was just after they had grown.
func (m *model) fillBuffers(g *Guard, bytes int64) (filling model) {
	g.look(0)
	m.buffers = bytes
	g.look(0)
	filling = *m
	for range 2 {
		<-time.After(risePeriod)
		g.look(0)
	}
	return filling
}

func TestFewerRequestsStartWhileTheBuffersOfACrowdFill(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.sockets = 400
		filling := m.fillBuffers(g, 14*mib).growth
		if filling > 4*mib || m.growth < 25*mib {
			t.Errorf("requests may take %d MiB while the buffers fill, and %d afterwards", filling/mib, m.growth/mib)
		}
	})
}

func TestPoolsAreNotCollectedWhileBuffersFill(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		m, g := newModel(64 * mib)
		m.sockets, m.live = 400, 40*mib
		filling := m.fillBuffers(g, 13*mib).collections
		if filling != 0 || m.collections != 1 {
			t.Errorf("%d collections while the buffers fill, and %d in all", filling, m.collections)
		}
	})
}

func TestACrowdLeavesRoomForCommands(t *testing.T) {
	for _, freeBuffers := range []bool{false, true} {
		faketime.Test(t, func(t *testing.T) {
			m, g := newModel(64 * mib)
			m.freeBuffers = freeBuffers
			if n := m.addTunnels(g); n < 3000 || m.limit-m.used() < commandsCost {
				t.Errorf("%d tunnels take %d MiB", n, m.used()/mib)
			}
		})
	}
}

func TestUnixSocketsCountWhereTheKernelHidesThem(t *testing.T) {
	m, g := newModel(64 * mib)
	m.freeBuffers, m.unix = true, 55*mib
	if g.NoteEvents(1); m.growth >= 0 {
		t.Errorf("requests may take %d more bytes", m.growth)
	}
}
