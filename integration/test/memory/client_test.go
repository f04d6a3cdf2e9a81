//go:build integration && linux

package memory

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// client is a user with connections of its own.
type client struct {
	*http.Transport
	url string
}

// newClient returns a client at a source address, whose connections end with ctx. Its packets have the size of
// Ethernet's, whereas those of the backend have loopback's, as in a pod.
func newClient(ctx context.Context, from, url string) client {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}, KeepAlive: -1, Control: func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) {
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460)
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1) // or thousands use up the ports
		})
	}}
	return client{url: url, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, CurvePreferences: []tls.CurveID{tls.X25519}},
		DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err == nil {
				context.AfterFunc(ctx, func() { conn.Close() })
			}
			return conn, err
		},
	}}
}

// receiver reads a body, and returns an error if it is wrong.
type receiver func(body io.Reader) error

// whole returns a receiver that expects the content of a file.
func whole(name string) receiver {
	return func(body io.Reader) error {
		piece := make([]byte, min(sizes[name], 64<<10))
		for rest := content[:sizes[name]]; ; {
			n, err := body.Read(piece)
			var isRight bool
			switch rest, isRight = bytes.CutPrefix(rest, piece[:n]); {
			case !isRight:
				return fmt.Errorf("%s has wrong content %d bytes before its end", name, len(rest))
			case err == io.EOF && len(rest) == 0:
				return nil
			case err != nil:
				return fmt.Errorf("%s lacks %d bytes: %w", name, len(rest), err)
			}
		}
	}
}

// counted returns a receiver that adds one to count if receive succeeds.
func counted(count *atomic.Int64, receive receiver) receiver {
	return func(body io.Reader) error {
		err := receive(body)
		if err == nil {
			count.Add(1)
		}
		return err
	}
}

func discard(body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

// wrapConnections passes each new connection through wrap.
func (c client) wrapConnections(wrap func(net.Conn) net.Conn) {
	dial := c.DialContext
	c.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return wrap(conn), nil
	}
}

func (c client) get(path string, header http.Header, receive receiver) error {
	request, err := http.NewRequest(http.MethodGet, c.url+path, nil)
	must(err)
	if header != nil {
		request.Header = header
	}
	return c.do(request, receive)
}

// upload sends a file, which the backend reads with receive.
func (c client) upload(path string, to *backend, receive receiver) error {
	file, err := os.Open(path)
	must(err)
	info, err := file.Stat()
	must(err)
	id := rand.Text()
	to.receivers.Store(id, receive)
	request, err := http.NewRequest(http.MethodPost, c.url+"/upload?"+id, file)
	must(err)
	request.ContentLength = info.Size()
	return c.do(request, discard)
}

func (c client) do(request *http.Request, receive receiver) error {
	response, err := c.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode > http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		return fmt.Errorf("%s: %s", response.Status, text)
	}
	return receive(response.Body)
}

// getPage loads a page on a new connection, with the patience of a user.
func getPage(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return newClient(ctx, near, url).get("/page", nil, whole("/page"))
}

// wait lets the machine's fake time pass, and reports whether ctx has lasted.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
