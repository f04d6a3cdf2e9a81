//go:build integration && linux

package memory

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// video is the number of bytes that a player loads before it pauses. The kernel has enlarged the buffers by then.
const video = 3_000_000

func TestSlowTransfersKeepTheLimit(t *testing.T) {
	tryCrowds(t, []crowdCase{
		{"paused downloads", setup{}, crowd{size: 100, atOnce: 30, pauseAfter: video}},
		{"distant uploads", setup{}, crowd{size: 100, uploads: true, from: distant, pauseAfter: 500_000}},
		{"TLS clients", setup{url: tlsURL}, crowd{size: 30}},
		{"TLS backend", setup{cluster: tlsBackend}, crowd{size: 30}},
		{"HTTP2 backend", setup{cluster: http2Backend}, crowd{size: 30, atOnce: 30}},
		{"HTTP2 uploads", setup{}, crowd{size: 30, atOnce: 30, uploads: true, http2: true}},
		{"folder", setup{cluster: folder}, crowd{size: 30, atOnce: 30}},
		{"buffered responses", setup{cluster: buffered}, crowd{size: 30, atOnce: 30}},
		{"TCP listener", setup{url: tcpURL}, crowd{size: 30, atOnce: 30}},
	})
}

// TestCapacityForSlowTransfers repeats those loads with larger crowds. make capacity runs it.
func TestCapacityForSlowTransfers(t *testing.T) {
	tryCrowds(t, []crowdCase{
		{"downloads", setup{}, crowd{size: 100, atOnce: 30}},
		{"uploads", setup{}, crowd{size: 100, atOnce: 30, uploads: true}},
		{"256 MiB", setup{limit: 256}, crowd{size: 300, atOnce: 30}},
	})
}

type crowdCase struct {
	name string
	setup
	crowd
}

func tryCrowds(t *testing.T, cases []crowdCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := startSidecar(t, c.setup)
			s.serveBystander(t)
			c.gather(t, s)
		})
	}
}

func TestBurstOnPooledConnectionsKeepsTheLimit(t *testing.T) {
	s := startSidecar(t, setup{})
	getRepeatedly(t, s, "/photo", 30, 4)
	s.serveBystander(t)
	crowd{size: 30, atOnce: 30}.gather(t, s)
}

func TestPhotoVisitorsKeepTheLimit(t *testing.T) {
	s := startSidecar(t, setup{url: tlsURL})
	s.serveBystander(t)
	visit(t, s, 30)
}

// A sidecar gives up a backend that acknowledges nothing, and a buffer that shrinks drops packets.
func TestCallerDoesNotTakeABoundedSidecarForDead(t *testing.T) {
	s := startSidecar(t, setup{})
	must(run("ip", "link", "set", "lo", "mtu", "1500")) // as between two pods
	t.Cleanup(func() { must(run("ip", "link", "set", "lo", "mtu", "65536")) })
	s.url = startCaller(t)
	crowd{size: 6, atOnce: 6, uploads: true, pauseAfter: video}.gather(t, s)
}

func TestBoundsLastOnlyAsLongAsTheCrowd(t *testing.T) {
	s := startSidecar(t, setup{})
	sender := newClient(t.Context(), distant, s.url)
	var conn net.Conn // the sender keeps it throughout
	sender.wrapConnections(func(c net.Conn) net.Conn { conn = c; return c })
	upload := func() time.Duration {
		began := time.Now()
		if err := sender.upload("/site/large", s.backend, whole("/large")); err != nil {
			t.Fatal(err)
		}
		return time.Since(began).Round(time.Millisecond)
	}
	before := upload()
	expectBounded(t, false)

	// Clients that read on would empty the large buffers, and the bounds could end before they leave.
	others := crowd{size: 40, pauseAfter: 1, allStay: true}.gather(t, s)
	expectBounded(t, true)
	if used := metric(t, "outrider_socket_buffers_used_bytes"); used < 4*mib || !strings.Contains(s.log.String(), "more memory helps") {
		t.Errorf("the log or the metric does not show the crowd; the metric is %d", used)
	}
	during := upload()

	others.leave()
	wait(t.Context(), 3*time.Second)
	after := upload()
	expectBounded(t, false)
	t.Logf("a distant upload takes %v before the crowd, %v during it, and %v after it", before, during, after)
	if window := offeredWindow(conn); window < mib {
		t.Errorf("after the crowd, the sidecar offers a window of only %d bytes", window)
	}
}

func offeredWindow(conn net.Conn) (bytes uint32) {
	socket, err := conn.(*net.TCPConn).SyscallConn()
	must(err)
	must(socket.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		must(err)
		bytes = info.Snd_wnd
	}))
	return bytes
}

func expectBounded(t *testing.T, want bool) {
	t.Helper()
	status, err := outrider("status").CombinedOutput()
	if err != nil || !strings.Contains(string(status), "of the container's 64 MiB") || strings.Contains(string(status), "bounded") != want {
		t.Errorf("want bounded: %v; status says: %s%v", want, status, err)
	}
	if got := metric(t, "outrider_socket_buffers_bounded"); (got == 1) != want {
		t.Errorf("want bounded: %v; the metric is %d", want, got)
	}
}

func metric(t testing.TB, name string) int {
	var text strings.Builder
	err := newClient(t.Context(), near, statusURL).get("/metrics", nil, func(body io.Reader) error {
		_, err := io.Copy(&text, body)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return number(text.String(), name)
}
