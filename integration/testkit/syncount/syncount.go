//go:build linux

// Package syncount counts attempts to connect over IPv4 loopback. A server cannot count TCP health checks
// itself, because they do not finish the handshake.
package syncount

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Counter counts SYN packets by their destination port.
type Counter struct {
	socket  *os.File
	reading sync.WaitGroup
	byPort  [1 << 16]atomic.Int64
}

// Start counts until Close. It needs root.
func Start() (*Counter, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.IPPROTO_TCP)
	if err != nil {
		return nil, fmt.Errorf("counting health checks needs root: %w", err)
	}
	c := &Counter{socket: os.NewFile(uintptr(fd), "SYN packets")}
	if err := errors.Join(unix.BindToDevice(fd, "lo"), keepOnlySYN(fd)); err != nil {
		c.Close()
		return nil, fmt.Errorf("count health checks: %w", err)
	}
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 32<<20) // only bursts of hundreds need it
	c.reading.Go(c.read)
	return c, nil
}

// maxHeaders covers the longest IP header, and the ports after it.
const maxHeaders = 64

func keepOnlySYN(fd int) error {
	const flagsOffset, syn, ack = 13, 0x02, 0x10
	filter := []unix.SockFilter{
		{Code: unix.BPF_LDX | unix.BPF_B | unix.BPF_MSH}, // the length of the IP header
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_IND, K: flagsOffset},
		{Code: unix.BPF_ALU | unix.BPF_AND, K: syn | ack},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: syn, Jf: 1},
		{Code: unix.BPF_RET, K: maxHeaders},
		{Code: unix.BPF_RET},
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
}

func (c *Counter) read() {
	packet := make([]byte, maxHeaders)
	for {
		if _, err := c.socket.Read(packet); err != nil {
			return
		}
		tcp := packet[4*(packet[0]&0x0f):]
		c.byPort[binary.BigEndian.Uint16(tcp[2:])].Add(1)
	}
}

// To returns the number of attempts to connect to the port of a TCP listener.
func (c *Counter) To(ln net.Listener) int64 { return c.byPort[ln.Addr().(*net.TCPAddr).Port].Load() }

// Close ends the counting.
func (c *Counter) Close() {
	_ = c.socket.Close() // it was only read
	c.reading.Wait()
}
