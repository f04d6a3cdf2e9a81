package proxy

import (
	"bytes"
	"math"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/proxy/internal/dispatch"
)

// beginDispatch gives the decision to the dispatcher.
func (x *forwarding) beginDispatch() {
	d := dispatch.Decision{Cluster: x.decision.Cluster, Policy: x.policy, Failed: x.failed}
	switch {
	case x.affinity.exists:
		d.Affinity, d.Tag = dispatch.Session, x.affinity.tag
	case x.isKeyed():
		d.Affinity = dispatch.Key
	case x.client.dedicated != nil:
		d.Affinity = dispatch.Connection
	}
	x.dispatcher.Begin(x, d)
	if x.isCopy() {
		x.avoid(x.copyOf)
	}
}

// TimeLeft implements dispatch.Request.
func (x *forwarding) TimeLeft() time.Duration {
	if x.timeout == 0 {
		return math.MaxInt64
	}
	return x.deadline() - x.server.clock()
}

// Pick implements dispatch.Request.
func (x *forwarding) Pick(tried *cluster.Tried) *cluster.Backend {
	c := x.decision.Cluster
	if x.client.dedicated != nil {
		if b := x.client.dedicatedBackend(c, tried); b != nil {
			return b
		}
	}
	if x.affinity.exists && tried.Len() == 0 {
		if b, known := c.PickTagged(x.affinity.tag, tried); known {
			return b
		}
	}
	if x.isKeyed() {
		if key, found := x.balanceKey(); found {
			return c.PickKeyed(key, tried)
		}
	}
	b := c.Pick(tried)
	if b != nil && x.mayLose(b) {
		return x.pickSafer(b, *tried)
	}
	return b
}

// mayLose reports whether the request would probably be lost at b, because b seems to be stopping or to have lost its
// app, and the request could not go on from there. The operating system still accepts connections for a server that
// does not any more.
func (x *forwarding) mayLose(b *cluster.Backend) bool {
	once := x.upload.running || !x.repeatable()
	if !once && !b.Failing() {
		return false
	}
	p, now := x.server.pools.get(b), x.server.loop.Now()
	return once && p.stopping(now) || p.handBack.strands(&x.Request, now)
}

// pickSafer returns another backend than b, which may lose the request, if there is one that does not.
func (x *forwarding) pickSafer(b *cluster.Backend, tried cluster.Tried) *cluster.Backend {
	tried.Add(b)
	tried.SkipHung(true)
	for {
		other := x.decision.Cluster.Pick(&tried)
		if other == nil {
			return b
		}
		if !x.mayLose(other) {
			b.Release(false)
			return other
		}
		other.Release(false)
		tried.Add(other)
	}
}

// noBackendFault returns the fault for a cluster without a backend for the request.
func (x *forwarding) noBackendFault() *Fault {
	c := x.decision.Cluster
	if x.dispatcher.Full() {
		return backendsFull(c.Name(), c.Policy())
	}
	if p := c.Pause(); p != nil {
		return pausedCluster(c.Name(), p.Reason)
	}
	if c.Policy().Sidecars {
		return noReplica(c)
	}
	return noBackend(c.Name(), c.Total())
}

// isKeyed reports whether a key of the request selects its backend; see balanceKey.
func (x *routed) isKeyed() bool { return x.decision.HashKey != "" || x.policy.Balance == cluster.Hash }

// MayWait implements dispatch.Request. A copy must not pile up, and a cassette can answer at once.
func (x *forwarding) MayWait() bool { return !x.isCopy() && !x.tape.hasFallback() }

// Wake implements dispatch.Request.
func (x *forwarding) Wake(p *cluster.Pause) {
	if onWake := x.server.options.OnWake; onWake != nil {
		onWake(&x.Request)
	}
	p.Wake()
}

// Search implements dispatch.Request.
func (x *forwarding) Search(tried *cluster.Tried) []<-chan struct{} {
	if find := x.server.options.OnNoBackend; find != nil {
		return find(x.decision.Cluster, tried)
	}
	return nil
}

// balanceKey returns the key that selects the backend: the router's, otherwise the one
// that the cluster's policy takes from the request. found is false if there is none;
// then the balancer chooses as for any other request.
func (x *routed) balanceKey() (key uint64, found bool) {
	if key := x.decision.HashKey; key != "" {
		return cluster.KeyOf(key), true
	}
	switch from := x.policy.Key; {
	case from.Header != "":
		return keyOf(x.field(from.Header))
	case from.Cookie != "":
		return keyOf(x.cookie(from.Cookie))
	}
	return cluster.KeyOf(x.IP()), true
}

func keyOf(value []byte) (uint64, bool) { return cluster.KeyOf(value), len(value) > 0 }

// field returns the first non-empty value of a request field.
func (r *Request) field(name string) []byte {
	for _, f := range r.req.Fields {
		if v := f.Value.Of(r.head); len(v) > 0 && http1.EqualFold(f.Name.Of(r.head), name) {
			return v
		}
	}
	return nil
}

// cookie returns the first non-empty value of a cookie (RFC 6265, 4.2.1), as scripts
// see it.
func (r *Request) cookie(name string) []byte {
	for _, f := range r.req.Fields {
		if !http1.EqualFold(f.Name.Of(r.head), "cookie") {
			continue
		}
		for pair := range bytes.SplitSeq(f.Value.Of(r.head), []byte{';'}) {
			got, value, _ := bytes.Cut(bytes.TrimSpace(pair), []byte{'='})
			if string(got) == name && len(unquoted(value)) > 0 {
				return unquoted(value)
			}
		}
	}
	return nil
}

func unquoted(value []byte) []byte {
	if len(value) >= 2 && value[0] == '"' && value[len(value)-1] == '"' {
		return value[1 : len(value)-1]
	}
	return value
}
