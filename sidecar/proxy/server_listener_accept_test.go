package proxy_test

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// faultyListener returns each of its errors once before it accepts connections.
type faultyListener struct {
	net.Listener
	errs     []error
	returned atomic.Int32
}

func (l *faultyListener) Accept() (net.Conn, error) {
	if i := int(l.returned.Add(1)) - 1; i < len(l.errs) {
		return nil, l.errs[i]
	}
	return l.Listener.Accept()
}

func TestListenerSurvivesAcceptErrors(t *testing.T) {
	t.Parallel()
	s := newSidecar(t, to(newUpstream(t, answers(ok))))
	ln := &faultyListener{Listener: listen(t), errs: []error{
		os.NewSyscallError("accept4", syscall.EPERM), // from a firewall
		os.NewSyscallError("accept4", syscall.ENETDOWN), os.NewSyscallError("accept4", syscall.EPROTO),
		errors.New("unexpected"),
	}}
	served := make(chan error, 1)
	listener := s.another(t, ln)
	go func() { served <- s.Serve(ln, listener) }()
	expectOK(t, dialRaw(t, ln.Addr().String()).send(get("")).response())
	s.Close(listener)
	if err := <-served; err != nil {
		t.Errorf("Serve: %v", err)
	}
}

func TestListenerWithoutDescriptorsClosesAnIdleConnection(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		log, logs := logged()
		s := newSidecar(t, to(newUpstream(t, answers(ok))), logs)
		old := dialRaw(t, s.addr)
		expectOK(t, old.send(getRoot).response())
		time.Sleep(2 * time.Second)
		ln := &faultyListener{Listener: listen(t), errs: []error{os.NewSyscallError("accept4", syscall.EMFILE)}}
		listener := s.another(t, ln)
		go func() { _ = s.Serve(ln, listener) }()
		defer s.Close(listener)
		expectOK(t, dialRaw(t, ln.Addr().String()).send(getRoot).response())
		if rest, _ := old.rest(); rest != "" {
			t.Errorf("the idle client got %q", rest)
		}
		if e := log.LastEntry(); e == nil || e.Data["short_of"] != "descriptors" {
			t.Errorf("the log ends with %v, want the eviction", e)
		}
	})
}
