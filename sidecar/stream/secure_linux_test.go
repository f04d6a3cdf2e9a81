//go:build !portable

package stream

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"outrider/integration/tools/poll"
	"outrider/integration/tools/testcert"
)

// The alert comes without a FIN, so its event looks like any other input.
func TestACloseAlertBeforeTheWatchEndsTheWait(t *testing.T) {
	watched, client := handDrivenTLS(t)
	if n, err := watched.readNow(make([]byte, 1)); n != 0 || err != nil {
		t.Fatalf("read %d bytes before the alert: %v", n, err)
	}
	if err := client.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	watched.happen(unix.EPOLLIN)

	waiting, _ := handDriven(t)
	defer time.AfterFunc(poll.Timeout, waiting.Stop).Stop()
	if err := waiting.awaitReadable(100, &watched.Conn); !errors.Is(err, ErrHalfClosed) || waiting.Halted() {
		t.Errorf("the wait ended with %v (stopped by the test: %t), want %v", err, waiting.Halted(), ErrHalfClosed)
	}
}

// handDrivenTLS is handDriven after a TLS handshake. It also returns the client.
func handDrivenTLS(t *testing.T) (*polled, *tls.Conn) {
	t.Helper()
	p, far := handDriven(t)
	cert := testcert.New(testcert.Options{})
	w := &wire{Conn: duplicate(t, p.fd)}
	server := tls.Server(w, &tls.Config{Certificates: []tls.Certificate{cert.TLS}})
	client := tls.Client(duplicate(t, far), &tls.Config{RootCAs: cert.Pool(), ServerName: "localhost"})
	accepted := make(chan error, 1)
	go func() { accepted <- server.Handshake() }()
	if err := errors.Join(client.Handshake(), <-accepted); err != nil {
		t.Fatal(err)
	}
	w.polled, p.secure = p, &secure{tls: server}
	return p, client
}

// duplicate returns a net.Conn for the socket fd, which stays open.
func duplicate(t *testing.T, fd int) net.Conn {
	t.Helper()
	second, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	file := os.NewFile(uintptr(second), "socket")
	defer file.Close()
	nc, err := net.FileConn(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	return nc
}
