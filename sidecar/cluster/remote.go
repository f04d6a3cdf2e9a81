package cluster

import (
	"context"
	"net"
	"sync/atomic"
)

// Remote describes the only backend of a cluster that knows no address: a name is resolved for each
// connection, here or by a proxy. Such a backend has no health, and is always usable.
type Remote struct {
	Host string // with its port
	// Connect returns a new connection, without the TLS of the cluster's policy. It may block until ctx
	// is done, and is called concurrently.
	Connect func(ctx context.Context) (net.Conn, error)
	// Transparent forbids adding header fields to requests.
	Transparent bool
	// ToProxy tells that Connect leads to a forward proxy, which expects requests in absolute form.
	ToProxy bool
	// ProxyAuthorization is the value of that field for the proxy; empty if it needs none.
	ProxyAuthorization string

	retired atomic.Bool
}

// NewRemote returns a cluster with one backend, whose Address is empty.
func NewRemote(name string, policy *Policy, r *Remote) *Cluster {
	b := &Backend{cluster: name, remote: r}
	b.dial.Store(new(addresses))
	b.label.Store(&label{name: r.Host, long: r.Host})
	c := newAtTurn(name, policy, 0)
	c.remote, c.members = r, []share{{backend: b, weight: 1}}
	c.rotate(c.created)
	return c
}

// Remote returns nil unless NewRemote has made the cluster.
func (c *Cluster) Remote() *Remote { return c.remote }

// Remote returns nil unless NewRemote has made the backend's cluster.
func (b *Backend) Remote() *Remote { return b.remote }

// Retire marks the backend as one whose connections are not worth keeping. Requests may still use it.
func (r *Remote) Retire() { r.retired.Store(true) }

// Retired reports whether Retire was called. r may be nil.
func (r *Remote) Retired() bool { return r != nil && r.retired.Load() }
