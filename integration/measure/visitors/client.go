package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"syscall"
	"time"
)

// slowRate is the speed of a slow link, 2 Mbit/s, in bytes per second.
const slowRate = 250_000

// A speed limits a link to so many bytes per second until a time. The zero value is no limit.
type speed struct {
	rate  int
	until time.Time
}

// A link is a connection that reads at a speed.
type link struct {
	net.Conn
	speed speed
}

func (l link) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	if time.Now().Before(l.speed.until) {
		time.Sleep(time.Duration(n) * time.Second / time.Duration(l.speed.rate))
	}
	return n, err
}

// likeTheInternet gives a socket the usual size of packets and a small window. With those of loopback,
// the kernel would take megabytes off the server.
func likeTheInternet(_, _ string, c syscall.RawConn) error {
	var failed error
	err := c.Control(func(fd uintptr) {
		failed = errors.Join(
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 64<<10),
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1400))
	})
	return errors.Join(err, failed)
}

// connect opens an HTTP/2 connection, which repeats no request.
func (s *site) connect(ctx context.Context, address string, limit speed) (*http.ClientConn, error) {
	transport := http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			tcp, err := (&net.Dialer{Control: likeTheInternet}).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return link{tcp, limit}, nil
		},
		TLSClientConfig: &tls.Config{ServerName: "localhost", RootCAs: s.certificate.Pool()},
		Protocols:       new(http.Protocols),
	}
	transport.Protocols.SetHTTP2(true)
	return transport.NewClientConn(ctx, "https", address)
}

// get returns an error unless the whole file arrives.
func (s *site) get(ctx context.Context, c *http.ClientConn, target string) error {
	response, err := send(ctx, c, target)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, response.Body); err != nil {
		return err
	}
	if sum.Sum32() != crc32.ChecksumIEEE(s.files[response.Request.URL.Path]) {
		return fmt.Errorf("GET %s: %s with another body", target, response.Status)
	}
	return nil
}

// send returns the response to a GET as soon as its head has arrived.
func send(ctx context.Context, c *http.ClientConn, target string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://localhost"+target, http.NoBody)
	if err != nil {
		return nil, err
	}
	return c.RoundTrip(request)
}

// pagePatience is the time after which the client of a page gives up.
const pagePatience = 2 * time.Second

// getPage gets the small page on a new connection.
func (s *site) getPage(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, pagePatience)
	defer cancel()
	c, err := s.connect(ctx, address, speed{})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	return s.get(ctx, c, pagePath)
}
