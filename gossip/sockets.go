package gossip

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	connectTimeout = 2 * time.Second
	receiveBuffer  = 2 << 20 // bytes; the kernel may grant less
	maxPacket      = 64 << 10
	bindAttempts   = 10                     // for port 0: the port that TCP gets may be in use for UDP
	failurePause   = 100 * time.Millisecond // after a failure to accept or receive, such as a lack of descriptors
)

// sockets is the default Transport. Unlike memberlist's own, it outlives a Memberlist, ends its connections
// when it is closed, and does not allocate 64 KiB for each packet.
type sockets struct {
	tcp     *net.TCPListener
	udp     *net.UDPConn
	journal *journal

	packets chan *memberlist.Packet
	streams chan net.Conn

	ctx     context.Context // ends with close
	cancel  context.CancelFunc
	readers sync.WaitGroup
}

// openSockets listens for UDP and TCP on one port.
func openSockets(bind netip.AddrPort, j *journal) (*sockets, error) {
	s := &sockets{journal: j, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	err := s.bind(bind)
	for attempts := 1; err != nil && bind.Port() == 0 && attempts < bindAttempts; attempts++ {
		err = s.bind(bind)
	}
	if err != nil {
		return nil, err
	}
	_ = s.udp.SetReadBuffer(receiveBuffer) // the default only loses more packets in a burst
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.readers.Go(s.accept)
	s.readers.Go(s.receive)
	return s, nil
}

func (s *sockets) bind(address netip.AddrPort) (err error) {
	if s.tcp, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(address)); err != nil {
		return err
	}
	if s.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(address.Addr(), s.port()))); err != nil {
		_ = s.tcp.Close()
	}
	return err
}

func (s *sockets) port() uint16 { return s.tcp.Addr().(*net.TCPAddr).AddrPort().Port() }

func (s *sockets) accept() {
	for {
		conn, err := s.tcp.Accept()
		if err != nil {
			if !s.survives(err) {
				return
			}
			continue
		}
		select {
		case s.streams <- s.own(conn):
		case <-s.ctx.Done():
		}
	}
}

func (s *sockets) receive() {
	buf := make([]byte, maxPacket)
	for {
		n, from, err := s.udp.ReadFrom(buf)
		if err != nil {
			if !s.survives(err) {
				return
			}
			continue
		}
		if n == 0 {
			continue // a test whether the port is open, such as that of outrider doctor
		}
		select {
		case s.packets <- &memberlist.Packet{Buf: slices.Clone(buf[:n]), From: from, Timestamp: time.Now()}:
		case <-s.ctx.Done():
		}
	}
}

// survives reports whether the socket is still open after an error, and then pauses.
func (s *sockets) survives(err error) bool {
	if errors.Is(err, net.ErrClosed) {
		return false
	}
	s.journal.log.WithError(err).Debug("gossip: cannot receive")
	time.Sleep(failurePause)
	return true
}

// own returns a connection that is closed with the sockets at the latest.
func (s *sockets) own(conn net.Conn) net.Conn {
	return ownedConn{conn, context.AfterFunc(s.ctx, func() { _ = conn.Close() })}
}

type ownedConn struct {
	net.Conn
	release func() bool
}

func (c ownedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

func (s *sockets) close() {
	s.cancel()
	_ = s.tcp.Close()
	_ = s.udp.Close()
	s.readers.Wait()
}

// FinalAdvertiseAddr implements Transport.
func (s *sockets) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := netip.ParseAddr(ip)
	if port == 0 {
		port = int(s.port())
	}
	return addr.Unmap().AsSlice(), port, err
}

// WriteTo implements Transport.
func (s *sockets) WriteTo(b []byte, address string) (time.Time, error) {
	to, err := netip.ParseAddrPort(address)
	if err == nil {
		_, err = s.udp.WriteTo(b, net.UDPAddrFromAddrPort(to))
	}
	return time.Now(), err
}

// DialTimeout implements Transport. The peer's kernel completes a connection however busy the peer is, so that
// gets less time than an exchange.
func (s *sockets) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: min(timeout, connectTimeout)}
	conn, err := dialer.DialContext(s.ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &patientConn{Conn: s.own(conn), ctx: s.ctx, lateness: &s.journal.lateness}, nil
}

// PacketCh implements Transport.
func (s *sockets) PacketCh() <-chan *memberlist.Packet { return s.packets }

// StreamCh implements Transport.
func (s *sockets) StreamCh() <-chan net.Conn { return s.streams }

// Shutdown implements Transport. The sockets stay open for the next Memberlist.
func (s *sockets) Shutdown() error { return nil }
