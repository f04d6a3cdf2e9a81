package proxy_test

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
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
