//go:build integration

package services

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// relay forwards the packets and connections of gossip from one address to another until the test ends,
// except while it is blocked. Sidecars answer a packet at the announced address of its sender.
func relay(t *testing.T, from, to string, blocked *atomic.Bool) {
	t.Helper()
	packets, err := net.ListenPacket("udp", from)
	if err != nil {
		t.Fatal(err)
	}
	streams, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	target, err := net.ResolveUDPAddr("udp", to)
	if err != nil {
		t.Fatal(err)
	}
	var tasks sync.WaitGroup
	t.Cleanup(func() {
		_, _ = packets.Close(), streams.Close()
		tasks.Wait()
	})
	tasks.Go(func() {
		for packet := make([]byte, 1<<16); ; {
			n, _, err := packets.ReadFrom(packet)
			if err != nil {
				return
			}
			if !blocked.Load() {
				_, _ = packets.WriteTo(packet[:n], target)
			}
		}
	})
	tasks.Go(func() {
		for {
			conn, err := streams.Accept()
			if err != nil {
				return
			}
			tasks.Go(func() {
				defer conn.Close()
				if !blocked.Load() {
					relayStream(conn, to)
				}
			})
		}
	})
}

func relayStream(client net.Conn, to string) {
	server, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer server.Close()
	go func() { _, _ = io.Copy(server, client) }()
	_, _ = io.Copy(client, server)
}
