//go:build linux

package main

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
)

// backends are backends on loopback addresses.
type backends []*backend

type backend struct {
	net.Listener
	server *http.Server
}

// newBackends starts n backends that answer 200 after they have read the request.
func newBackends(n int) (backends, error) {
	var all backends
	for range n {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, errors.Join(err, all.stop())
		}
		b := &backend{Listener: ln}
		b.server = &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })}
		go func() { _ = b.server.Serve(b) }()
		all = append(all, b)
	}
	return all, nil
}

// addresses returns the addresses as elements of a YAML list.
func (all backends) addresses() string {
	var list []string
	for _, b := range all {
		list = append(list, strconv.Quote(b.Addr().String()))
	}
	return strings.Join(list, ", ")
}

func (all backends) stop() error {
	var err error
	for _, b := range all {
		err = errors.Join(err, b.server.Close())
	}
	return err
}
