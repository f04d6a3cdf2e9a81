//go:build !race

// The race detector makes sync.Pool drop some of its objects.

package proxy_test

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"net/netip"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"golang.org/x/net/http2"
)

// bareUpstream is a backend that answers every read with the same bytes and allocates
// nothing.
func bareUpstream(t *testing.T, answer string) netip.AddrPort {
	t.Helper()
	ln := listen(t)
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer nc.Close()
				buf, out := make([]byte, 64<<10), []byte(answer)
				for {
					if _, err := nc.Read(buf); err != nil {
						return
					}
					if _, err := nc.Write(out); err != nil {
						return
					}
				}
			}()
		}
	}()
	return netip.MustParseAddrPort(ln.Addr().String())
}

// tolerance covers the Date header, renewed each second, and the runtime itself.
const tolerance = 0.1

func TestAProxiedRequestAllocatesNothing(t *testing.T) {
	type row struct{ name, request, response, end string }
	rows := []row{
		{"a GET", getRoot, ok, "\r\n\r\nok"},
		{"a chunked response", getRoot, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n", "\r\n0\r\n\r\n"},
		{"a POST", postHello, ok, "\r\n\r\nok"},
		{"many fields", "GET /a/b?c=d HTTP/1.1\r\nHost: a\r\nUser-Agent: test\r\nAccept: */*\r\nCookie: a=b; c=d\r\nX-Other: x\r\nX-More: y\r\n\r\n", ok, "\r\n\r\nok"},
	}
	if *transport == "poller" { // the only transport that can read the rest of the body without waiting, so no upload task starts
		long := "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 10000\r\n\r\n" + strings.Repeat(".", 10000)
		rows = append(rows, row{"a POST that is longer than a head's buffer", long, ok, "\r\n\r\nok"})
	}
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			sc := newSidecar(t, at(bareUpstream(t, row.response)))
			nc := mustDial(t, sc.addr)
			defer nc.Close()
			request, end, buf := []byte(row.request), []byte(row.end), make([]byte, 4<<10)
			ask := func() error {
				if _, err := nc.Write(request); err != nil {
					return err
				}
				for got := 0; !bytes.HasSuffix(buf[:got], end); {
					n, err := nc.Read(buf[got:])
					if err != nil {
						return err
					}
					got += n
				}
				return nil
			}
			allowed := tolerance
			if *transport == "tls" {
				allowed += 3 // by crypto/tls: one for each read, of which we need two
			}
			if per := allocations(t, ask, allowed); per > allowed {
				t.Errorf("%.3f allocations for each request", per)
			}
		})
	}
}

// allocations returns the allocations per call of ask after warming up. It takes the lowest of many
// short rounds: timers add to the figure, the more the longer a busy machine takes.
// It stops after a round that is within limit.
func allocations(t *testing.T, ask func() error, limit float64) float64 {
	t.Helper()
	const rounds, n = 15, 200
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty the pools
	least := math.Inf(1)
	for range rounds {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range n {
			if err := ask(); err != nil {
				t.Fatal(err)
			}
		}
		runtime.ReadMemStats(&after)
		least = min(least, float64(after.Mallocs-before.Mallocs)/n)
		if least <= limit {
			break
		}
	}
	return least
}

func TestAnHTTP2RequestAllocatesNothing(t *testing.T) {
	sc := newSidecar(t, at(bareUpstream(t, ok)))
	nc, err := dial(sc.addr, http2.NextProtoTLS)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	if _, err := io.WriteString(nc, http2.ClientPreface+"\x00\x00\x00\x04\x00\x00\x00\x00\x00"); err != nil {
		t.Fatal(err)
	}
	// GET http://a/, with the authority in full
	request := []byte("\x00\x00\x06\x01\x05\x00\x00\x00\x00\x82\x86\x84\x01\x01a")
	in, header, id := bufio.NewReaderSize(nc, 64<<10), make([]byte, 9), uint32(1)
	ask := func() error {
		binary.BigEndian.PutUint32(request[5:], id)
		if _, err := nc.Write(request); err != nil {
			return err
		}
		for {
			if _, err := io.ReadFull(in, header); err != nil {
				return err
			}
			if _, err := in.Discard(int(header[0])<<16 | int(header[1])<<8 | int(header[2])); err != nil {
				return err
			}
			if header[3] <= 1 && header[4]&1 != 0 && binary.BigEndian.Uint32(header[5:]) == id {
				id += 2
				return nil
			}
		}
	}
	allowed := tolerance
	if *transport == "tls" {
		allowed += 3 // by crypto/tls, at either end
	}
	if per := allocations(t, ask, allowed); per > allowed {
		t.Errorf("a request allocates %.2f times", per)
	}
}
