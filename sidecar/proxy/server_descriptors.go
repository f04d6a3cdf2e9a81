package proxy

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/memory/refusal"
)

// descriptors lets work wait while the process has no file descriptors left. Clients cannot take them all, so some
// requests always run, and pass theirs on.
type descriptors struct {
	limit   atomic.Int64 // as of the last look at it, since an operator may raise it; 0 before the first
	waiting atomic.Int32

	mu    sync.Mutex
	queue []chan struct{} // one for each waiting request, closed to wake it
}

const (
	// Clients leave this part of the descriptors to backends and files, besides those for listeners and logs.
	reservedShare, ownFiles = 8, 24

	// Nothing announces that a descriptor was closed, so work that waits also looks at this interval.
	descriptorLook = 50 * time.Millisecond

	// defaultDescriptorWait applies if the cluster has no timeout for the response.
	defaultDescriptorWait = time.Minute
)

// noDescriptors reports whether the process or the system has no file descriptors left.
func noDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// awaitDescriptors returns when l may serve a further client. Meanwhile the next ones wait in its accept queue. The
// app's own connections never wait, since admitted requests need them.
func (s *Server) awaitDescriptors(l *Listener) {
	for !s.hasDescriptorsForClient() && !l.isFromApp() && !l.closed.Load() && !s.draining.Load() {
		if !s.evictIdle("descriptors") {
			s.refusals.Note(refusal.Files, logrus.Fields{"clients": s.Clients()}, "new connections wait, because the sidecar has too many open files")
			time.Sleep(descriptorLook / 10)
		}
	}
}

func (s *Server) hasDescriptorsForClient() bool {
	if s.fitsClient(s.files.limit.Load()) {
		return true
	}
	limit := int64(math.MaxInt32)
	if s.options.MaxFiles != nil {
		limit = cmp.Or(int64(s.options.MaxFiles()), limit)
	}
	s.files.limit.Store(limit)
	return s.fitsClient(limit)
}

// fitsClient reports whether a limit has room for a further client. A WebSocket or an event stream also keeps its
// connection to the backend, and must not take the descriptors of probes and logs.
func (s *Server) fitsClient(limit int64) bool {
	clients := s.clients.Load()
	return clients < limit/4 || clients < limit-limit/reservedShare-ownFiles && clients+s.streams.Load() < limit-ownFiles
}

// retryWithDescriptor calls open again after it has failed with err, for as long as it fails for lack of a descriptor.
// A request waits for that as long as it would for its response.
func (x *forwarding) retryWithDescriptor(err error, open func() error) error {
	if x.waiting.descriptorEnd == 0 {
		x.waiting.descriptorEnd = x.server.clock() + cmp.Or(x.responseLimit(), defaultDescriptorWait)
		x.server.refusals.Note(refusal.Files, logrus.Fields{"cluster": x.decision.Cluster.Name()}, "requests wait, because the sidecar has too many open files")
	}
	for ; noDescriptors(err) && x.server.clock() < x.waiting.descriptorEnd; err = open() {
		if x.server.pools.closeOneIdle() {
			continue
		}
		x.up.connectUntil = 0 // no connection is on its way, so the client's end counts at once
		turn := x.server.files.join()
		ended := x.Await(turn, nil, descriptorLook+x.server.files.spread())
		x.server.files.leave(turn)
		switch {
		case isClientEnd(ended):
			return ended
		case ended != nil: // a timeout, for which the backend would be blamed
			return err
		}
	}
	return err
}

// spread keeps the looks of many waiting requests from taking the processor.
func (d *descriptors) spread() time.Duration {
	return time.Duration(d.waiting.Load()) * time.Millisecond
}

func (d *descriptors) join() chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	turn := make(chan struct{})
	d.queue = append(d.queue, turn)
	d.waiting.Store(int32(len(d.queue)))
	return turn
}

func (d *descriptors) leave(turn chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = slices.DeleteFunc(d.queue, func(other chan struct{}) bool { return other == turn })
	d.waiting.Store(int32(len(d.queue)))
}

// passOn wakes the first waiting request, after another has ended and left its connection or file.
func (d *descriptors) passOn() {
	if d.waiting.Load() == 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.queue) > 0 {
		close(d.queue[0])
		d.queue = d.queue[1:]
		d.waiting.Store(int32(len(d.queue)))
	}
}
