package history

import (
	"maps"
	"slices"
	"time"

	"outrider/sidecar/admin"
	"outrider/sidecar/proxy"
)

// A connection is an open connection of a TCP listener. It implements proxy.Capture, and is much smaller than a
// tracker, because thousands can stay open. It does not change once it is among the trackers.
type connection struct {
	all                   *trackers
	began                 time.Time
	id, listener, cluster string
}

func (cs *trackers) newConnection(r *proxy.Request) *connection {
	return &connection{all: cs, began: r.Start(), id: r.ID(), listener: r.Path()}
}

// Routed implements proxy.Capture. A connection has one decision.
func (c *connection) Routed(cluster string) {
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	if c.all.connections == nil {
		c.all.connections, c.all.lastSent = make(map[*connection]bool), make(map[string]time.Time)
	}
	c.cluster, c.all.connections[c], c.all.listed = cluster, false, nil
}

// Body implements proxy.Capture.
func (c *connection) Body(_ []byte, last bool) {
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	if last {
		c.all.connections[c] = true
	} else {
		c.all.lastSent[c.cluster] = time.Now()
	}
}

// Abandon implements proxy.Capture.
func (c *connection) Abandon() {
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	delete(c.all.connections, c)
	c.all.listed = nil
}

func (c *connection) seen() admin.SeenRequest {
	head := admin.TappedRequest{At: c.began, ID: c.id, Method: "TCP", Path: c.listener, Cluster: c.cluster}
	return admin.SeenRequest{TappedRequest: head, Clusters: []string{c.cluster}}
}

// addConnections adds what is known of the open connections now. The caller holds the lock.
func (cs *trackers) addConnections(e *admin.Evidence) {
	if cs.listed == nil {
		cs.listed = slices.AppendSeq(make([]*connection, 0, len(cs.connections)), maps.Keys(cs.connections))
	}
	open := cs.listed
	e.LastSent, e.Connecting = maps.Clone(cs.lastSent), make(map[string]bool)
	for c, hasBackend := range cs.connections {
		if !hasBackend {
			e.Connecting[c.cluster] = true
		}
	}
	e.Connections = func(yield func(admin.SeenRequest) bool) {
		for _, c := range open {
			if !yield(c.seen()) {
				return
			}
		}
	}
}
