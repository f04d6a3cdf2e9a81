//go:build !portable

package check

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"outrider/sidecar/netaddr"
)

// socket is an attempt to connect. It does without a net.Conn until a check needs one: most
// checks need only the connection, and it often exists as soon as they ask for it.
type socket struct {
	fd      int
	file    *os.File // owns fd once the attempt had to wait
	to      syscall.Sockaddr
	addr    netaddr.Addr
	attempt int  // index in the race
	quiet   bool // holds back the last ACK of the handshake
}

// open starts to connect. It reports whether that has succeeded already.
func open(addr netaddr.Addr, quiet bool) (s *socket, connected bool, err error) {
	s = &socket{addr: addr}
	family, protocol := s.target()
	s.fd, err = syscall.Socket(family, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, protocol)
	if err != nil {
		return nil, false, s.failure("socket", err)
	}
	if quiet && family != syscall.AF_UNIX {
		s.quiet = syscall.SetsockoptInt(s.fd, syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 0) == nil
	}
	// The first call only starts to connect. Within a host, the connection exists right after it.
	if err = s.connect(); errors.Is(err, syscall.EINPROGRESS) {
		err = s.connect()
	}
	if errors.Is(err, syscall.EALREADY) {
		return s, false, nil
	}
	if err != nil {
		s.close()
		return nil, false, s.failure("connect", err)
	}
	return s, true, nil
}

// target sets s.to and returns the family and the protocol of the socket.
func (s *socket) target() (family, protocol int) {
	if path := s.addr.Path(); path != "" {
		s.to = &syscall.SockaddrUnix{Name: path}
		return syscall.AF_UNIX, 0
	}
	ip, port := s.addr.AddrPort().Addr().Unmap(), int(s.addr.AddrPort().Port())
	if ip.Is4() {
		s.to = &syscall.SockaddrInet4{Port: port, Addr: ip.As4()}
		return syscall.AF_INET, syscall.IPPROTO_TCP
	}
	s.to = &syscall.SockaddrInet6{Port: port, Addr: ip.As16(), ZoneId: zoneID(ip.Zone())}
	return syscall.AF_INET6, syscall.IPPROTO_TCP
}

func zoneID(name string) uint32 {
	if zone, err := net.InterfaceByName(name); name != "" && err == nil {
		return uint32(zone.Index)
	}
	return 0
}

// connect starts to connect, or returns the result: EALREADY if there is none yet.
func (s *socket) connect() error {
	err := syscall.Connect(s.fd, s.to)
	switch {
	case errors.Is(err, syscall.EISCONN):
		err = nil
	case errors.Is(err, syscall.EINTR), errors.Is(err, syscall.EAGAIN): // EAGAIN: the accept queue of a Unix socket is full
		return syscall.EALREADY
	}
	if err == nil && s.toItself() {
		return syscall.ECONNREFUSED
	}
	return err
}

// toItself reports whether the socket is connected to itself. That happens if nothing listens
// on a local port, and the kernel chooses the same one for our side.
func (s *socket) toItself() bool {
	own, err := syscall.Getsockname(s.fd)
	if err != nil {
		return false
	}
	to := s.addr.AddrPort()
	switch own := own.(type) {
	case *syscall.SockaddrInet4:
		return own.Port == int(to.Port()) && own.Addr == to.Addr().Unmap().As4()
	case *syscall.SockaddrInet6:
		return own.Port == int(to.Port()) && own.Addr == to.Addr().As16()
	}
	return false
}

// await waits until the socket is connected. If it fails, the socket is closed.
func (s *socket) await(ctx context.Context) error {
	if s.addr.Path() != "" {
		return s.awaitRoom(ctx)
	}
	s.file = os.NewFile(uintptr(s.fd), "connection") // which the runtime polls, because it does not block
	stop := context.AfterFunc(ctx, func() { _ = s.file.SetWriteDeadline(time.Unix(1, 0)) })
	defer stop()
	raw, err := s.file.SyscallConn()
	if err != nil {
		s.close()
		return s.failure("connect", err)
	}
	var result error
	if err := raw.Write(func(uintptr) bool {
		result = s.connect()
		return !errors.Is(result, syscall.EALREADY)
	}); err != nil {
		result = cmp.Or(ctx.Err(), err)
	}
	if result != nil {
		s.close()
		return s.failure("connect", result)
	}
	return nil
}

// queueRetry is the time between two attempts to connect to a Unix socket with a full accept queue.
const queueRetry = 5 * time.Millisecond

// awaitRoom waits until the accept queue of a Unix socket has room for the connection. The kernel
// reports no event for that.
func (s *socket) awaitRoom(ctx context.Context) error {
	retry := time.NewTicker(queueRetry)
	defer retry.Stop()
	for {
		err := s.connect()
		if errors.Is(err, syscall.EALREADY) {
			select {
			case <-retry.C:
				continue
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		if err != nil {
			s.close()
			return s.failure("connect", err)
		}
		return nil
	}
}

func (s *socket) failure(call string, err error) error {
	if _, ok := err.(syscall.Errno); ok { //nolint:errorlint // as the call returned it
		err = os.NewSyscallError(call, err)
	}
	to := s.addr.Net()
	return &net.OpError{Op: "dial", Net: to.Network(), Addr: to, Err: err}
}

// conn returns the connection, which replaces the socket.
func (s *socket) conn() (net.Conn, error) {
	if s.file == nil {
		s.file = os.NewFile(uintptr(s.fd), "connection")
	}
	defer s.close()
	return net.FileConn(s.file)
}

// close resets an unfinished handshake, which the server's kernel then forgets. A finished one ends with a FIN,
// because a reset can crash a server that has accepted the connection.
func (s *socket) close() {
	if s.quiet && s.sentOnlySYN() {
		_ = syscall.SetsockoptLinger(s.fd, syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1})
	}
	if s.file != nil {
		_ = s.file.Close()
		return
	}
	_ = syscall.Close(s.fd)
}

// sentOnlySYN reports whether the kernel shows that the last ACK of the handshake is unsent. It holds that
// back for 200 ms at most.
func (s *socket) sentOnlySYN() bool {
	info, err := unix.GetsockoptTCPInfo(s.fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	return err == nil && info.Segs_out == 1+info.Total_retrans
}
