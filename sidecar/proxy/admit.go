package proxy

import (
	"bytes"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/memory/overload"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/replay"
)

// admission is the place of a request in its cluster's part of the memory limit.
type admission struct {
	// bulkhead is nil unless the request counts for a cluster.
	bulkhead  *budget.Bulkhead
	deposit   deposit
	longLived bool
}

// A deposit is a number of bytes that are reserved for buffers that a task has not borrowed yet.
type deposit int64

// release is called when the task borrows its buffers, or begins a wait in which it needs none.
func (d *deposit) release(b *budget.Budget) {
	if *d > 0 {
		b.Release(int64(*d))
		*d = 0
	}
}

// splitForUpload takes out what the buffer for the response does not need.
func (d *deposit) splitForUpload() deposit {
	part := max(*d-stream.BodyBuffer, 0)
	*d -= part
	return part
}

// joinCluster counts the request for its cluster, until leaveCluster. It reports false if the request has to
// wait for memory. Streams and uploads keep their memory for long, so they count apart from the cluster's pages.
func (x *exchange) joinCluster() bool {
	d := &x.decision
	if d.Cluster == nil || d.Fault != nil || d.Respond != nil || d.bypassesCluster() {
		return true
	}
	longLived := x.isLongLived()
	if longLived {
		if d.Fault = x.admitLongLived(); d.Fault != nil {
			return true
		}
	}
	x.server.noteUseOf(d.Cluster)
	x.excludeReadAhead(d.Cluster)
	switch {
	case longLived:
		x.admission = admission{bulkhead: &d.Cluster.LongLived, deposit: stream.BodyBuffer, longLived: true}
	case x.isUpload():
		x.admission = admission{bulkhead: &d.Cluster.Uploads, deposit: 2 * stream.BodyBuffer}
	default:
		x.admission = admission{bulkhead: &d.Cluster.Requests, deposit: stream.BodyBuffer}
	}
	return x.admission.bulkhead.Join(x.server.budget, int64(x.admission.deposit))
}

// clusterUse tells whether requests go to several clusters.
type clusterUse struct {
	// latest is the cluster of the latest request.
	latest atomic.Pointer[cluster.Cluster]
	// Several clusters count as in use until this time, on the server's clock.
	severalUntil atomic.Int64
}

// inUseFor is the time for which a cluster counts as in use after requests have turned to another one.
const inUseFor = time.Minute

func (s *Server) noteUseOf(c *cluster.Cluster) {
	if use := &s.clusterUse; use.latest.Load() != c && use.latest.Swap(c) != nil {
		use.severalUntil.Store(int64(s.clock() + inUseFor))
	}
}

func (s *Server) usesSeveralClusters() bool {
	return int64(s.clock()) < s.clusterUse.severalUntil.Load()
}

// isUpload reports whether the request body may exceed one buffer. A gRPC call has no length, but is mostly small.
func (x *exchange) isUpload() bool {
	body := x.req.Body()
	return body.Length > stream.BodyBuffer || body.Kind == http1.Chunked && !x.isGRPC()
}

// waitForMemory frees all that the exchange does not need yet, and hands it to its bulkhead.
func (x *exchange) waitForMemory() {
	x.server.paused.evictAll()
	x.headBuf.Abandon() // what was parsed may still point into it
	x.head, x.headBuf = bytes.Clone(x.head), nil
	x.out, x.upload.buf, x.replay = nil, nil, replay.Buffer{}
	grows := x.client.stream != nil && !x.client.stream.Received()
	x.admission.bulkhead.Wait(x.server.budget, budget.Waiter{
		Conn:          x.conn,
		Size:          x.sizeWhileWaiting(),
		Deposit:       int64(x.admission.deposit),
		Refusable:     grows || x.onlyReads(),
		Grows:         grows,
		HasBystanders: x.admission.longLived || x.server.usesSeveralClusters(),
		Resume:        func() bool { return x.resumeAfterWait() != stream.Done },
	})
}

// sizeWhileWaiting returns the bytes that a waiting request keeps in use.
func (x *exchange) sizeWhileWaiting() int64 {
	size := int64(unsafe.Sizeof(*x)) + 2*int64(len(x.head)) // the head and its parsed fields
	if x.client.stream == nil {
		size += overload.SocketCost
	}
	return size
}

// resumeAfterWait proxies a request that has waited for memory, or rejects it if it has got none.
func (x *exchange) resumeAfterWait() stream.Next {
	defer x.client.contain(x)
	if x.conn.AdmissionTimedOut() {
		x.returnDeposit()
		x.warnOfRefusal()
		x.decision.Fault, x.decision.Inject = outOfBuffers(), nil
		x.req.Close = true // its connection takes memory too
	}
	return x.run(stepForward)
}

func (x *forwarding) warnOfRefusal() {
	c := x.decision.Cluster
	waiting, _ := c.WaitingForMemory()
	fields := logrus.Fields{"cluster": c.Name(), "limit": x.settings.Limits.Memory, "waiting": waiting}
	x.server.warnings.Warn("limits.buffers "+c.Name(), fields, tooMany)
	if x.conn.HungUp() && x.expectsDelivery() {
		x.warnOfLoss(errNotSent)
	}
}

func (x *forwarding) returnDeposit() { x.admission.deposit.release(x.server.budget) }

func (x *forwarding) leaveCluster() {
	if b := &x.admission; b.bulkhead != nil {
		x.returnDeposit()
		b.bulkhead.Leave(x.server.budget)
		b.bulkhead = nil
	}
}

// WaitingForMemory returns the number of requests that wait for memory before they can be routed, and
// since when. Each cluster counts its own.
func (s *Server) WaitingForMemory() (requests int, since time.Time) { return s.budget.Queued() }
