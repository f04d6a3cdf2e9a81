package php

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"syscall"
)

// Check is a health check by HTTP.
type Check struct {
	Site   *Site
	Target string
}

// Translate returns a connection that takes the check's request.
func (c Check) Translate(conn net.Conn) net.Conn {
	local := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	translated := &checkConn{Conn: conn}
	p, err := c.program()
	translated.err = err
	translated.translator.Reset(Call{Program: p, Client: local.String(), Server: local})
	return translated
}

// program returns what a request would run. A path that ends in .php, or for which nothing runs, goes to PHP as it
// is, so that PHP-FPM's ping.path works without being public.
func (c Check) program() (*Program, error) {
	path, _, _ := strings.Cut(c.Target, "?")
	if !IsProgram(path) {
		if p, _ := c.Site.Preview(http.MethodGet, c.Target); p != nil {
			return p, nil
		}
	}
	return c.Site.program(strings.TrimPrefix(path, "/"), "")
}

// checkConn carries one request without a body.
type checkConn struct {
	net.Conn
	translator Translator
	err        error // err is set if there is no program.
	head       []byte
	answered   bool
}

// Write implements net.Conn.
func (c *checkConn) Write(p []byte) (int, error) {
	if c.head = append(c.head, p...); c.err != nil || !bytes.HasSuffix(c.head, []byte("\r\n\r\n")) {
		return len(p), c.err
	}
	return len(p), c.translator.Encode(c.head, c.Conn)
}

// Read implements net.Conn.
func (c *checkConn) Read(p []byte) (n int, err error) {
	if c.err != nil {
		return 0, failure(c.err.Error())
	}
	for n == 0 && err == nil {
		n, err = c.translator.Decode(p, c.Conn)
	}
	if !c.answered && (errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)) {
		return 0, errors.Join(ErrSilent, err)
	}
	c.answered = true
	return n, err
}
