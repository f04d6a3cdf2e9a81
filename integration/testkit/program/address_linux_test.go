package program

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestStoppedListenerRefusesConnectionsAlthoughACopyOfItsSocketIsOpen(t *testing.T) {
	t.Parallel()
	address := FreeAddress(t)
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	inChild, err := ln.(*net.TCPListener).File()
	if err != nil {
		t.Fatal(err)
	}
	defer inChild.Close()

	StopListening(ln)
	if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v, want a refused connection", err)
	}
	next, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatalf("the address is not free: %v", err)
	}
	next.Close()
}
