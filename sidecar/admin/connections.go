package admin

import (
	"net"
	"net/http"
	"runtime"
	"slices"
	"sync"
)

// maxConnections limits the connections of a listener. It leaves room for all event streams.
const maxConnections = 512

// connections keeps the number of a server's connections within a limit. It closes old ones instead of
// refusing new ones, which would keep probes out.
type connections struct {
	limit int
	open  sync.WaitGroup // open counts the connections' goroutines, since http.Server.Close does not wait for them.

	mu     sync.Mutex // mu guards both lists, in which the oldest connection comes first.
	idle   []net.Conn // These wait for a complete request head.
	active []net.Conn
}

// track is an http.Server's ConnState.
func (c *connections) track(conn net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		c.open.Add(1)
		runtime.Gosched() // in a burst, a connection would count as idle only because its request was not read yet
		if oldest := c.add(conn); oldest != nil {
			_ = oldest.Close()
		}
	case http.StateActive:
		c.move(conn, &c.active)
	case http.StateIdle:
		c.move(conn, &c.idle)
	case http.StateClosed, http.StateHijacked:
		c.move(conn, nil)
		c.open.Done()
	}
}

// add records a new connection, and returns the one that has to make room, or nil. That is an active one
// only if few are idle: beside stalled requests, each new connection would close the one before it.
func (c *connections) add(conn net.Conn) (oldest net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.idle)+len(c.active) >= c.limit {
		from := &c.idle
		if len(c.idle) <= c.limit/4 {
			from = &c.active
		}
		oldest = (*from)[0]
		*from = slices.Delete(*from, 0, 1)
	}
	c.idle = append(c.idle, conn)
	return oldest
}

// move puts a connection at the end of a list, or with nil forgets it. It ignores one that has made room.
func (c *connections) move(conn net.Conn, to *[]net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, from := range []*[]net.Conn{&c.idle, &c.active} {
		if i := slices.Index(*from, conn); i >= 0 {
			*from = slices.Delete(*from, i, i+1)
			if to != nil {
				*to = append(*to, conn)
			}
			return
		}
	}
}
