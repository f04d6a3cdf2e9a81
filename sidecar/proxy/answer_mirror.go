package proxy

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"outrider/scripting/support/fieldpath"
	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/bodydiff"
)

// Mirror is the part of a decision that sends a copy of the request. The copy's response is compared with the
// client's, and discarded. Copies never delay or fail the requests themselves.
type Mirror struct {
	Target *MirrorTarget
	Ignore []string // The bodies may differ in these fields; see package fieldpath.
}

func (m *Mirror) ignoresAll() bool { return slices.Contains(m.Ignore, fieldpath.All) }

// MirrorTarget is a cluster that gets copies of requests.
type MirrorTarget struct {
	Cluster *cluster.Cluster
	// Begin is called for each mirrored request, before its client gets the response. The function that it returns
	// is called once with the result. Both are called on any goroutine, and must not block.
	Begin func() (report func(*Copied))

	copies atomic.Int64 // copies counts the copies in progress.
}

// Copied is the result of mirroring one request.
type Copied struct {
	Result       CopyResult
	ID           string // ID is the id of the request.
	UID          uint64 // UID is the result of Request.UID.
	Method, Path string
	Rule         string
	HealthCheck  bool
	Status       int   // Status is the status that the client got.
	Mirrored     int   // Mirrored is the mirror's status, or 0 if it did not respond.
	Err          error // Err says why the mirror did not respond.

	// GRPC and MirroredGRPC name the statuses of a gRPC call and of its copy, such as OK. They are empty without one.
	GRPC, MirroredGRPC string

	// These apply after SameStatus. If none is set, the bodies are the same.
	StatusOnly  bool                  // The response is a stream, or the decision ignores its whole body.
	NotCompared error                 // NotCompared says why the bodies could not be compared.
	Differences []bodydiff.Difference // The left body is the client's.
}

// CopyResult says what became of a copy.
type CopyResult uint8

// The results of copies.
const (
	SameStatus      CopyResult = iota
	DifferentStatus            // the mirror has responded with another status than the client got
	NoMirror                   // the mirror has not responded
	CopyDropped                // the mirror is too slow for the traffic, or memory is short
	NotCopied                  // the body is not complete or too long, the request asks for an upgrade, or the mirror has no other backend than the request's
	Unanswered                 // the request itself has got no response from its cluster, so no copy is sent
)

// Limits for copies.
const (
	maxCopies      = 128         // in progress to one mirror
	copyCost       = 24 << 10    // memory for one copy besides its content, in bytes
	copiedResponse = 16 << 20    // bytes of its response that are read, unless larger bodies are compared
	copyTime       = time.Minute // for its whole response
)

// isCopy reports whether the request is a copy for a mirror, or a repeated check.
func (x *forwarding) isCopy() bool { return x.copyOf != nil }

// isCall reports whether the request is a gRPC call, or a copy of one.
func (x *forwarding) isCall() bool { return x.isGRPC() || x.isCopy() && x.hasGRPCHead() }

// avoid keeps the exchange from every backend at an address of the given ones, also if it has another
// name or belongs to another cluster.
func (x *forwarding) avoid(reached []*cluster.Backend) {
	for _, b := range x.decision.Cluster.Backends() {
		if slices.ContainsFunc(reached, func(r *cluster.Backend) bool { return sameServer(r, b) }) {
			x.dispatcher.Exclude(b)
		}
	}
}

// sameServer reports whether two backends have an address in common.
func sameServer(a, b *cluster.Backend) bool {
	first, second := a.DialAddrs()
	one, other := b.DialAddrs()
	return first == one || first == other || second.IsValid() && (second == one || second == other)
}

// forwardMirrored is forwardResponse for a request that is mirrored. The copy is sent as soon as the
// request is complete, which is usually now.
func (x *exchange) forwardMirrored() error {
	c, arrived := x.newComparison(), !x.upload.running
	sent := arrived && x.mirror(c)
	err := x.forwardResponse()
	if !arrived {
		x.upload.stop() // it still runs if the response broke off
		sent = x.mirror(c)
	}
	if sent {
		x.endRequest(c, err)
	}
	return err
}

// reportUnanswered counts a mirrored request for which err has come in place of a response. It leaves out what the
// client or the decision has caused.
func (x *exchange) reportUnanswered(err error) {
	if _, ofBackend := x.result(err); ofBackend && x.decision.Fault == nil {
		c := x.copied()
		c.Result = Unanswered
		x.decision.Mirror.Target.Begin()(&c)
	}
}

// mirrorWithoutClient sends the copy of a request whose client has given up before it got the response.
func (x *exchange) mirrorWithoutClient(why error) {
	x.upload.stop()
	if c := x.newComparison(); x.mirror(c) {
		x.endRequest(c, why)
	}
}

// mirror sends a copy of the request in a task of its own, and reports whether it has. The caller then has to
// call endRequest. Otherwise the comparison is finished.
func (x *exchange) mirror(c *comparison) (sent bool) {
	to := x.decision.Mirror.Target
	if !x.replay.Intact() || !x.requestSent || len(x.upgrade) > 0 || to.Cluster == x.decision.Cluster {
		x.sendNoCopy(c, NotCopied)
		return false
	}
	var body []byte
	file := x.replay.TakeFile()
	if file == nil {
		body = x.framedAsReceived(x.replay.TakeBody())
	}
	size, s := copySize{memory: int64(copyCost + len(x.head) + len(body)), disk: file.Size()}, x.server
	if !s.beginCopy(to, size, &x.settings.Limits) {
		file.Release()
		x.sendNoCopy(c, CopyDropped)
		return false
	}
	copied := x.newSubrequest(x.copiedHead(x.appendHost), body)
	copied.file = file
	copied.discards, copied.most, copied.until = true, max(copiedResponse, 2*x.settings.Limits.Body), s.clock()+copyTime
	reached := append(x.dispatcher.Tried(), x.tried...)
	d := x.decision.forCopy(to.Cluster)
	s.loop.Go(func() {
		defer s.endCopy(to, size)
		c.sendCopy(copied, &d, reached)
	})
	return true
}

func (x *exchange) sendNoCopy(c *comparison, why CopyResult) {
	x.collected = nil
	c.finish(why)
}

// forCopy returns the decision for a copy. The copy is forwarded like the request itself, but
// nothing that concerns the client's response or the reports applies to it.
func (d Decision) forCopy(to *cluster.Cluster) Decision {
	d.Cluster, d.Mirror, d.Kept = to, nil, nil
	d.Respond, d.Fault, d.Inject, d.React = nil, nil, nil, nil
	d.ResponseHeaders, d.EditResponse, d.EditNotModified = nil, nil, nil
	d.Outcome, d.Rule, d.Version, d.Override, d.OverrideID = "", "", "", "", 0
	return d
}

// copiedHead returns a copy of the request head. It has a Host, which HTTP/1.0 may leave out.
func (r *Request) copiedHead(appendHost func([]byte) []byte) []byte {
	if len(r.req.Authority.Of(r.head)) > 0 {
		return r.checkedHead()
	}
	line := bytes.IndexByte(r.head, '\n') + 1
	head := append(bytes.Clone(r.head[:line]), "Host: "...)
	return append(append(appendHost(head), "\r\n"...), r.head[line:]...)
}

// copySize counts the bytes that a copy takes.
type copySize struct{ memory, disk int64 }

// beginCopy takes the place, the memory and the share of the disk for a copy. It reports false if there is no room.
func (s *Server) beginCopy(to *MirrorTarget, size copySize, limits *Limits) bool {
	fitsDisk := s.copiesOnDisk.Add(size.disk) <= limits.space().Size/budget.CopiesDivisor || size.disk == 0
	if to.copies.Add(1) <= maxCopies && fitsDisk && s.budget.Copies.Reserve(size.memory) {
		s.copies.Add(1)
		return true
	}
	s.copiesOnDisk.Add(-size.disk)
	to.copies.Add(-1)
	return false
}

func (s *Server) endCopy(to *MirrorTarget, size copySize) {
	s.budget.Copies.Release(size.memory)
	s.copiesOnDisk.Add(-size.disk)
	to.copies.Add(-1)
	s.copies.Add(-1)
}
