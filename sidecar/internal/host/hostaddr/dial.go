package hostaddr

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"syscall"
)

// Loopback is the address to which DialAsRemote connects. A server accepts that only if it listens on all
// addresses, so one on 127.0.0.1 stays private.
const Loopback = "127.255.255.254"

// DialAsRemote connects to a server on this host so that it does not take the client for a local one. Servers call a
// client local if its address is a loopback address, or the one that it connected to. A connection from the host's
// network address to a loopback address is neither.
//
// address is a network address of this host with a port. The connection is an ordinary one if the server listens on
// that address alone, or if the host has no such loopback address: IPv6 has only ::1, and other systems than Linux
// have only 127.0.0.1.
func DialAsRemote(ctx context.Context, network, address string) (net.Conn, error) {
	ordinary := net.Dialer{KeepAlive: -1}
	direct := func() (net.Conn, error) { return ordinary.DialContext(ctx, network, address) }
	own, err := netip.ParseAddrPort(address)
	if err != nil || runtime.GOOS != "linux" || !own.Addr().Is4() || own.Addr().IsLoopback() {
		return direct()
	}
	fromOwn := net.Dialer{KeepAlive: -1, LocalAddr: &net.TCPAddr{IP: own.Addr().AsSlice()}, Control: choosePortOnConnect}
	to := netip.AddrPortFrom(netip.MustParseAddr(Loopback), own.Port()).String()
	return unlessRefused(func() (net.Conn, error) { return fromOwn.DialContext(ctx, network, to) }, direct)
}

// unlessRefused returns the result of preferred, or that of fallback if preferred is refused both before
// and after it. A server that began to listen between the first two attempts accepts the third. Nothing is
// remembered, so no restart or overload of the server affects later connections.
func unlessRefused(preferred, fallback func() (net.Conn, error)) (net.Conn, error) {
	conn, err := preferred()
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return conn, err
	}
	other, err := fallback()
	if err != nil {
		return nil, err
	}
	if conn, err = preferred(); errors.Is(err, syscall.ECONNREFUSED) {
		return other, nil
	}
	_ = other.Close()
	return conn, err
}
