package proxy_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"outrider/integration/testkit/fullqueue"
	"outrider/integration/testkit/memnet"
	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// at makes the addresses the backends of the only cluster.
func at(addrs ...netip.AddrPort) option {
	return func(s *setup) { s.backends = append(s.backends, addrs...) }
}

// policy changes the policy of the only cluster.
func policy(change func(*cluster.Policy)) option {
	return func(s *setup) { change(&s.policy) }
}

func retries(n int) option { return policy(func(p *cluster.Policy) { p.Retries = n }) }

// logged records the sidecar's log.
func logged() (*logtest.Hook, option) {
	hook := new(logtest.Hook)
	return hook, func(s *setup) { s.options.Log.(*logrus.Logger).AddHook(hook) }
}

// failures records the calls of OnFailure.
type failures struct {
	mu       sync.Mutex // guards the fields below
	backends []*cluster.Backend
	errs     []error
}

func (f *failures) option() option {
	return func(s *setup) {
		s.options.OnFailure = func(b *cluster.Backend, failed proxy.Failure) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.backends, f.errs = append(f.backends, b), append(f.errs, failed.Err)
		}
	}
}

func (f *failures) all() []error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.errs)
}

// distinct returns the number of backends that failed.
func (f *failures) distinct() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	seen := make(map[*cluster.Backend]bool)
	for _, b := range f.backends {
		seen[b] = true
	}
	return len(seen)
}

// refusing returns an address that refuses connections. It stays bound until the test
// ends, so no other process can listen on it. macOS does not answer at all on a bound port.
func refusing(t testing.TB) netip.AddrPort {
	t.Helper()
	if memnet.Of(t) != nil || runtime.GOOS == "darwin" {
		return reserve(t)
	}
	_, addr := bound(t)
	return addr
}

func bound(t testing.TB) (fd int, addr netip.AddrPort) {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	syscall.CloseOnExec(fd)
	t.Cleanup(func() { _ = syscall.Close(fd) })
	loopback := [4]byte{127, 0, 0, 1}
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: loopback}); err != nil {
		t.Fatal(err)
	}
	name, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return fd, netip.AddrPortFrom(netip.AddrFrom4(loopback), uint16(name.(*syscall.SockaddrInet4).Port))
}

// deaf returns an address that does not complete connections: its accept queue is full.
func deaf(t testing.TB) netip.AddrPort {
	t.Helper()
	if n := memnet.Of(t); n != nil {
		addr := reserve(t)
		n.Silence(addr)
		return addr
	}
	return fullqueue.Listen(t, "127.0.0.1:0").Addr().(*net.TCPAddr).AddrPort()
}

// serving starts a net/http backend.
func serving(t testing.TB, h http.HandlerFunc) netip.AddrPort {
	t.Helper()
	s := &httptest.Server{Listener: listen(t), Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return addressOf(s)
}

func addressOf(s *httptest.Server) netip.AddrPort {
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

// browse returns a net/http client with connections of its own.
func browse(t testing.TB) *http.Client {
	transport := &http.Transport{ExpectContinueTimeout: patience, DialContext: dialling("http/1.1")}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// within returns a context that ends after the harness's patience.
func within(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

func isTimeout(err error) bool {
	var late net.Error
	return errors.As(err, &late) && late.Timeout()
}

// ask sends a request on a new connection, reads the response, and waits until the
// exchange has released its backend.
func (s *sidecar) ask(t testing.TB, request string) *answer {
	t.Helper()
	a := s.exchange(t, request)
	s.rest(t)
	return a
}

// rest waits until no exchange is active.
func (s *sidecar) rest(t testing.TB) {
	t.Helper()
	until(t, "the end of the exchange", func() bool { return s.Active() == 0 })
}

// drain discards n bytes.
func (c *far) drain(n int64) {
	buffered := min(n, int64(c.in.Buffered()))
	_, _ = io.CopyN(io.Discard, c.in, buffered)
	_, _ = io.CopyN(io.Discard, c.nc, n-buffered)
}

// expectGone waits for the end of the connection.
func (c *far) expectGone() {
	c.t.Helper()
	select {
	case <-c.gone:
	case <-time.After(patience):
		c.t.Fatal("the sidecar does not end its connection to the upstream")
	}
}

// await waits for the signal or the end of the test.
func (c *far) await(signal <-chan struct{}) {
	select {
	case <-signal:
	case <-c.gone:
	}
}

// newWaiting starts a backend that reads a request on each connection and responds when
// answer is closed.
func newWaiting(t testing.TB, answer <-chan struct{}) *upstream {
	return newUpstream(t, func(c *far) {
		c.request()
		c.await(answer)
		c.write(ok)
		_ = c.awaitClose()
	})
}
