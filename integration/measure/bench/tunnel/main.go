// Command tunnel is the load generator for tunnels, since wrk cannot send CONNECT. Each connection
// sends the next request as soon as it has the response. At the end it prints the same line as pace.
//
//	tunnel -address 127.0.0.1:6186 -connect 127.0.0.1:8080 -body 128 -duration 2s
package main

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "tunnel:", err)
		os.Exit(1)
	}
}

// plan holds the flags.
type plan struct {
	address, connect, path string
	encrypted              bool
	body, connections      int
	duration               time.Duration
}

func run(arguments []string, out io.Writer) error {
	var p plan
	flags := flag.NewFlagSet("tunnel", flag.ContinueOnError)
	flags.StringVar(&p.address, "address", "", "`host:port` of the proxy")
	flags.StringVar(&p.connect, "connect", "", "`host:port` to send CONNECT for; default: no CONNECT")
	flags.StringVar(&p.path, "path", "/", "of each request")
	flags.BoolVar(&p.encrypted, "tls", false, "speak TLS, after CONNECT")
	flags.IntVar(&p.body, "body", 0, "bytes in the body of each response")
	flags.IntVar(&p.connections, "connections", 1, "at a time")
	flags.DurationVar(&p.duration, "duration", time.Second, "of the load")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	clients := make([]*client, p.connections)
	for i := range clients {
		c, err := p.open()
		if err != nil {
			return err
		}
		defer func() { _ = c.conn.Close() }() // all has been said
		clients[i] = c
	}
	var tasks sync.WaitGroup
	began := time.Now()
	for _, c := range clients {
		tasks.Go(func() { c.askUntil(&p, began.Add(p.duration)) })
	}
	tasks.Wait()
	return report(out, clients, time.Since(began))
}

// client is one connection.
type client struct {
	conn net.Conn
	in   *bufio.Reader
	took []time.Duration
	err  error
}

func (p *plan) open() (*client, error) {
	conn, err := net.Dial("tcp", p.address)
	if err != nil {
		return nil, err
	}
	c := &client{conn: conn, in: bufio.NewReaderSize(conn, 64<<10)}
	if p.connect != "" {
		if err := c.ask(fmt.Appendf(nil, "CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\n\r\n", p.connect), 0); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
	}
	if !p.encrypted {
		return c, nil
	}
	secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // whose certificate it is does not matter here
	c.conn = secure
	c.in.Reset(secure)
	return c, secure.Handshake()
}

func (c *client) askUntil(p *plan, end time.Time) {
	request := fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", p.path, cmp.Or(p.connect, p.address))
	for sent := time.Now(); sent.Before(end) && c.err == nil; {
		c.err = c.ask(request, p.body)
		now := time.Now()
		c.took, sent = append(c.took, now.Sub(sent)), now
	}
}

// ask sends a request, and reads a response with status 200 and a body of this size. With another
// size, the next response begins in the wrong place.
func (c *client) ask(request []byte, body int) error {
	if _, err := c.conn.Write(request); err != nil {
		return err
	}
	line, err := c.in.ReadSlice('\n')
	if err == nil && !bytes.HasPrefix(line, []byte("HTTP/1.1 200")) {
		return fmt.Errorf("a response begins with %.100q", line)
	}
	for err == nil && len(line) > len("\r\n") {
		line, err = c.in.ReadSlice('\n')
	}
	if err == nil {
		_, err = c.in.Discard(body)
	}
	return err
}

func report(out io.Writer, clients []*client, took time.Duration) error {
	var all []time.Duration
	for _, c := range clients {
		if c.err != nil {
			return c.err
		}
		all = append(all, c.took...)
	}
	if len(all) == 0 {
		return errors.New("there was no response")
	}
	slices.Sort(all)
	quantile := func(thousandths int) int64 { return all[len(all)*thousandths/1000].Microseconds() }
	_, err := fmt.Fprintf(out, "requests %d bad 0 took %d p50 %d p99 %d p999 %d\n", len(all), took.Microseconds(), quantile(500), quantile(990), quantile(999))
	return err
}
