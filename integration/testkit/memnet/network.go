package memnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"syscall"
)

// firstPort is the first port that a Network chooses itself. It is below the range from which
// Linux chooses, so a test that dials it on loopback by mistake is refused.
const firstPort = 30_000

// backlog is the length of an accept queue. While the queue is full, connections are refused.
const backlog = 4096

// Network connects its dialers with its listeners. An address without a listener refuses
// connections. Addresses are IP addresses, or localhost, with a port.
type Network struct {
	mu        sync.Mutex // guards the fields below, and sending to or closing a listener
	listeners map[netip.AddrPort]*listener
	silent    map[netip.AddrPort]chan struct{} // closed when the address responds again
	port      uint16                           // the last one chosen
}

// New returns a network without listeners. Use it in one bubble only.
func New() *Network {
	return &Network{listeners: map[netip.AddrPort]*listener{}, silent: map[netip.AddrPort]chan struct{}{}, port: firstPort}
}

// Listen is like net.Listen, which it calls if n is nil. Port 0 means any free port.
func (n *Network) Listen(network, address string) (net.Listener, error) {
	if n == nil {
		return net.Listen(network, address)
	}
	addr, err := parse(address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if addr.Port() == 0 {
		addr = netip.AddrPortFrom(addr.Addr(), n.nextPort())
	}
	if n.listeners[addr] != nil {
		return nil, opError("listen", addr, os.NewSyscallError("bind", syscall.EADDRINUSE))
	}
	l := &listener{network: n, addr: addr, queue: make(chan *Conn, backlog)}
	n.listeners[addr] = l
	return l, nil
}

// Dial is like the DialContext of a net.Dialer, which it calls if n is nil. Otherwise the
// connection is a *Conn.
func (n *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if n == nil {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	to, err := parse(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	for ctx.Err() == nil {
		n.mu.Lock()
		responds := n.silent[to]
		if responds == nil {
			defer n.mu.Unlock()
			return n.connect(to)
		}
		n.mu.Unlock()
		select {
		case <-responds:
		case <-ctx.Done():
		}
	}
	return nil, opError("dial", to, ctx.Err())
}

// connect puts a new connection into an accept queue. The caller holds mu.
func (n *Network) connect(to netip.AddrPort) (net.Conn, error) {
	l := n.listeners[to]
	if l == nil {
		l = n.listeners[netip.AddrPortFrom(netip.IPv4Unspecified(), to.Port())]
	}
	if l == nil || len(l.queue) == backlog {
		return nil, opError("dial", to, os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	client, server := newPair(netip.AddrPortFrom(localhost(), n.nextPort()), to)
	l.queue <- server
	return client, nil
}

// Silence makes attempts to connect to addr wait, as if their packets were lost, until the
// returned function is called. Existing connections are not affected.
func (n *Network) Silence(addr netip.AddrPort) (end func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	responds := make(chan struct{})
	n.silent[addr] = responds
	return sync.OnceFunc(func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.silent, addr)
		close(responds)
	})
}

func (n *Network) nextPort() uint16 {
	n.port = max(n.port+1, firstPort)
	return n.port
}

func parse(address string) (netip.AddrPort, error) {
	if port, ok := strings.CutPrefix(address, "localhost:"); ok {
		address = localhost().String() + ":" + port
	}
	if strings.HasPrefix(address, ":") {
		address = "0.0.0.0" + address
	}
	return netip.ParseAddrPort(address)
}

func localhost() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 1}) }

func opError(op string, addr netip.AddrPort, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: net.TCPAddrFromAddrPort(addr), Err: err}
}

type listener struct {
	network *Network
	addr    netip.AddrPort
	queue   chan *Conn // closed by Close
}

func (l *listener) Accept() (net.Conn, error) {
	if c, open := <-l.queue; open {
		return c, nil
	}
	return nil, opError("accept", l.addr, net.ErrClosed)
}

// Close resets the connections that have not been accepted.
func (l *listener) Close() error {
	n := l.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[l.addr] != l {
		return opError("close", l.addr, net.ErrClosed)
	}
	delete(n.listeners, l.addr)
	close(l.queue)
	for c := range l.queue {
		c.Reset()
	}
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
