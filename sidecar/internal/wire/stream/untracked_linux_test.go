//go:build !portable

package stream

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"testing"
)

// untrackedPair returns both ends of a TCP connection, the first of them untracked.
func untrackedPair(t *testing.T) (net.Conn, *net.TCPConn) {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	near, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = near.Close() })
	far, err := ln.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = far.Close() })
	return untrack(near), far
}

func TestAnUntrackedSocketCarriesPiecesOfAnySize(t *testing.T) {
	near, far := untrackedPair(t)
	_ = innermost(near).(*net.TCPConn).SetWriteBuffer(maxUntrackedWrite) // so that writes are partial
	sent := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(sent)
	written := make(chan error, 1)
	go func() {
		random := rand.New(rand.NewPCG(1, 1))
		var err error
		for rest := sent; len(rest) > 0 && err == nil; {
			n := min(len(rest), 1+random.IntN(2*maxUntrackedWrite))
			_, err = near.Write(rest[:n])
			rest = rest[n:]
		}
		written <- errors.Join(err, innermost(near).(*net.TCPConn).CloseWrite())
	}()
	go func() {
		_, _ = io.Copy(far, far) // the comparison below finds a failure
		_ = far.CloseWrite()
	}()
	got, err := io.ReadAll(near)
	if err = errors.Join(err, <-written); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes came back, or other ones: %v", len(got), len(sent), err)
	}
}

func TestAnUntrackedSocketFailsLikeAnyOther(t *testing.T) {
	near, far := untrackedPair(t)
	expect := func(err error, op string, want error) {
		t.Helper()
		if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != op || !errors.Is(err, want) {
			t.Errorf("got %v, want %s: %v", err, op, want)
		}
	}
	_ = far.SetLinger(0)
	_ = far.Close()
	_, err := near.Read(make([]byte, 8))
	expect(err, "read", syscall.ECONNRESET)
	_, err = near.Write([]byte("a"))
	expect(err, "write", syscall.EPIPE)
	_ = near.SetDeadline(past())
	_, err = near.Read(make([]byte, 8))
	expect(err, "read", os.ErrDeadlineExceeded)
	_ = near.Close()
	_, err = near.Write([]byte("a"))
	expect(err, "write", net.ErrClosed)
}
