package app

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// A sidecar keeps its addresses for a moment after SIGTERM, so its successor waits for them.
const (
	maxAddressWait = time.Second // for all addresses together
	addressRetry   = 10 * time.Millisecond
)

// whenFree calls open, and calls it again until a deadline while its address is in use.
func whenFree(deadline time.Time, open func() (net.Listener, error)) (net.Listener, error) {
	for {
		ln, err := open()
		if !errors.Is(err, syscall.EADDRINUSE) || !time.Now().Before(deadline) {
			return ln, err
		}
		time.Sleep(addressRetry)
	}
}

// awaitGossipAddress waits until a deadline for an address to be free for both UDP and TCP. The mesh
// opens its sockets itself, only once, and reports any error.
func awaitGossipAddress(deadline time.Time, address netip.AddrPort) {
	ln, err := whenFree(deadline, func() (net.Listener, error) {
		packets, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(address))
		if err != nil {
			return nil, err
		}
		_ = packets.Close()
		return net.ListenTCP("tcp", net.TCPAddrFromAddrPort(address))
	})
	if err == nil {
		_ = ln.Close()
	}
}
