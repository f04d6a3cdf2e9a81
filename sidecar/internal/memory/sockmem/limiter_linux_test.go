package sockmem

import (
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
	"golang.org/x/sys/unix"
)

// container is a Limiter whose usage the test sets.
type container struct {
	*Limiter
	t     *testing.T
	usage int64
	log   *test.Hook
}

func newContainer(t *testing.T) *container {
	log, hook := test.NewNullLogger()
	c := &container{t: t, log: hook}
	c.Limiter = New(limit, func() int64 { return c.usage }, log)
	return c
}

// reach sets the usage, and lets traffic cause a check.
func (c *container) reach(usage int64) {
	c.usage = usage
	s := c.connect()
	c.CountOutput(s, &s.meter, 8*mib)
}

func (c *container) receive(s *socket, n int) *socket {
	c.CountInput(s, &s.meter, n)
	return s
}

func (c *container) connect() *socket {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { ln.Close() })
	conn, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	raw, _ := conn.(*net.TCPConn).SyscallConn()
	return &socket{raw: raw}
}

// enlarged returns a socket in a long transfer, with a receive buffer of at least size bytes.
func (c *container) enlarged(size int) *socket {
	s := c.connect()
	s.Control(func(fd int) { growReceiveBuffer(fd, size) })
	return c.receive(s, longTransfer)
}

type socket struct {
	raw   syscall.RawConn
	meter Meter
	http2 bool
	unix  bool
}

func (s *socket) Control(f func(int))  { s.raw.Control(func(fd uintptr) { f(int(fd)) }) }
func (s *socket) FlowControlled() bool { return s.http2 }
func (s *socket) IsUnix() bool         { return s.unix }
func (s *socket) size() int            { return s.option(unix.SOL_SOCKET, unix.SO_RCVBUF) }

func (s *socket) option(level, name int) (value int) {
	s.Control(func(fd int) { value, _ = unix.GetsockoptInt(fd, level, name) })
	return value
}

type bounds struct{ input, output bool }

func (c *container) expect(what string, s *socket, want bounds) {
	c.t.Helper()
	got := bounds{s.option(unix.SOL_SOCKET, unix.SO_BUF_LOCK) != 0, s.option(unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT) != 0}
	if got != want {
		c.t.Errorf("%s has the bounds %+v, want %+v", what, got, want)
	}
}

func TestSocketsAreBoundedOnlyAboveAQuarter(t *testing.T) {
	c := newContainer(t)
	blocked, idle, closed, file := c.enlarged(mib), c.receive(c.connect(), 100), c.enlarged(mib), c.connect()
	c.Forget(&closed.meter)
	c.reach(limit / 4)
	c.expect("a transfer on an ordinary day", blocked, bounds{})

	c.reach(limit/4 + 1)
	c.expect("a blocked transfer", blocked, bounds{true, true})
	c.expect("an idle connection", idle, bounds{})
	c.expect("a closed one", c.receive(closed, mib), bounds{})
	c.expect("a new one", c.receive(c.connect(), 1), bounds{true, true})
	c.ExpectOutput(file, &file.meter, mib)
	c.expect("one that is about to get a file", file, bounds{true, true})
	if lines := c.log.AllEntries(); len(lines) != 1 || !strings.Contains(lines[0].Message, "more memory helps") {
		t.Errorf("the log has %v", lines)
	}
}

func TestInputLosesItsBoundWhenHTTP2Begins(t *testing.T) {
	c := newContainer(t)
	c.reach(limit / 2)
	s := c.receive(c.connect(), 100)
	s.http2 = true
	c.expect("an HTTP/2 connection", c.receive(s, longTransfer), bounds{output: true})
}

func TestBuffersShrinkOnlyWithoutRoomForThem(t *testing.T) {
	c := newContainer(t)
	small, large := c.enlarged(mib/2), c.enlarged(mib)
	before := small.size()
	c.reach(24*mib - int64(large.size()))
	if small.size() != before || large.size() > largestReceive {
		t.Errorf("the buffers have %d and %d bytes, want %d and a bounded size", small.size(), large.size(), before)
	}
	if c.reach(25 * mib); small.size() > initialReceive || small.size() <= smallestReceive {
		t.Errorf("under critical pressure, a buffer has %d bytes", small.size())
	}
}

func TestBufferGrowsBackInStepWithItsTransfer(t *testing.T) {
	c := newContainer(t)
	s := c.enlarged(mib)
	before := s.size()
	c.reach(limit / 2)
	c.usage = 0
	c.Tick()
	c.expect("a transfer after the crowd", c.receive(s, longTransfer), bounds{})
	if s.size() > largestReceive {
		t.Errorf("the buffer has %d bytes at once", s.size())
	}
	c.receive(s, mib)
	if mark := s.option(unix.SOL_SOCKET, unix.SO_RCVLOWAT); s.size() < before || mark != 1 {
		t.Errorf("the buffer has %d of its %d bytes, and the low-water mark %d", s.size(), before, mark)
	}
}

func TestOnlyAFewBuffersOnLoopbackCanGrow(t *testing.T) {
	c := newContainer(t)
	begin := func() *socket { return c.receive(c.connect(), largeSegment) }
	first, second, third := begin(), begin(), begin()
	c.expect("the second transfer", second, bounds{})
	c.expect("the third", third, bounds{input: true})
	requests := c.connect()
	for range 100 {
		c.receive(requests, 1000)
	}
	c.expect("a connection with small requests", requests, bounds{})
	c.Forget(&first.meter)
	c.expect("the successor of a closed one", begin(), bounds{})
	for range 7 {
		begin()
	}
	if late := begin(); late.size() != max(requests.size(), initialReceive) {
		t.Errorf("the eleventh buffer has %d bytes", late.size())
	}

	c.reach(limit / 2)
	c.reach(0)
	if c.receive(third, mib); third.size() != largestReceive {
		t.Errorf("after a crowd, a fixed buffer has %d bytes", third.size())
	}
}

func TestOneLargeTransferReleasesAFixedBuffer(t *testing.T) {
	c := newContainer(t)
	var s *socket
	for range 3 {
		s = c.receive(c.connect(), largeSegment)
	}
	for range 20 {
		c.CountOutput(s, &s.meter, 100)
		c.receive(s, mib)
	}
	c.expect("a connection with many responses", s, bounds{input: true})
	c.expect("one with a large response", c.receive(s, provenStreak), bounds{})
}

func TestSocketsAreBoundedEarlierWhileLittleMemoryIsLeft(t *testing.T) {
	c := newContainer(t)
	blocked := c.enlarged(mib)
	c.reach(limit / 16)
	c.LimitGrowth(limit / 8)
	c.expect("a transfer with a third of what is left", blocked, bounds{})
	c.LimitGrowth(limit / 32)
	c.expect("one with two thirds", blocked, bounds{true, true})
	if c.LimitGrowth(limit / 2); c.Usage().Bounded {
		t.Error("the bounds stay although there is room again")
	}
}

// stalledDownload returns a Unix socket that was written to until it was full, and its peer.
func (c *container) stalledDownload() (s *socket, peer *os.File) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	own, peer := os.NewFile(uintptr(fds[0]), "own"), os.NewFile(uintptr(fds[1]), "peer")
	c.t.Cleanup(func() { own.Close(); peer.Close() })
	raw, _ := own.SyscallConn()
	s = &socket{raw: raw, unix: true}
	for piece := make([]byte, 16<<10); ; {
		n, err := unix.Write(fds[0], piece)
		if err != nil {
			return s, peer
		}
		c.CountOutput(s, &s.meter, n)
	}
}

func TestUnixSocketsAreBoundedWhileTheirPeersLeaveMuchUnread(t *testing.T) {
	log, _ := test.NewNullLogger()
	const small = 8 * mib
	c := &container{t: t, Limiter: New(small, nil, log)}
	first, peer := c.stalledDownload()
	usual, peers := first.option(unix.SOL_SOCKET, unix.SO_SNDBUF), []*os.File{peer}
	for range 50 {
		_, peer := c.stalledDownload()
		peers = append(peers, peer)
	}
	if c.Tick(); c.InUnixSockets() < small/4 || c.InUnixSockets() > small*3/4 {
		t.Errorf("the sockets hold %d KiB", c.InUnixSockets()>>10)
	}
	if tcp := c.receive(c.connect(), mib); tcp.meter.state.Load() != untracked {
		t.Error("a TCP socket is bounded, although its buffers do not count")
	}
	for _, peer := range peers {
		peer.Close()
	}
	c.Tick()
	c.CountOutput(first, &first.meter, longTransfer)
	if size := first.option(unix.SOL_SOCKET, unix.SO_SNDBUF); size != usual || c.InUnixSockets() > 0 {
		t.Errorf("afterwards the buffer has %d bytes instead of %d, and the sockets hold %d", size, usual, c.InUnixSockets())
	}
}
