package stream

import "sync/atomic"

// The flags of a connection whose transport is notified of events; poll_linux.go has the
// contract.
const (
	readable uint32 = 1 << iota
	writable
	finished
	broken
	cancelled
	established // connect has succeeded at once, as it does for a Unix socket
	readWaits
	writeWaits
)

// signals is the common part of the transports that are notified of events: by the poller, or
// by the session that carries them.
type signals struct {
	Conn
	flags atomic.Uint32

	readToken, writeToken chan struct{} // created by the first wait: an idle connection needs none
	watchedBy             atomic.Pointer[Conn]
}

// awaitReadable waits until the connection may be readable, or returns why it stopped
// waiting.
func (s *signals) awaitReadable(by int64, other *Conn) error {
	if s.readToken == nil {
		s.readToken = make(chan struct{}, 1)
	}
	s.setDeadline(&s.readBy, by)
	s.flags.Or(readWaits)
	s.watch.arm(&s.Conn, other) // after readWaits is set, so that every later event of other wakes this wait
	if s.flags.Load()&readable != 0 || s.interrupted(by) != nil || other != nil && other.transport.ended() {
		s.wakeReader() // unless another goroutine has
	}
	<-s.readToken
	seen := s.watch.disarm(other)
	s.readBy.Store(0)
	switch {
	case s.flags.Load()&readable != 0:
		return nil // input takes precedence
	case seen != nil:
		return seen
	}
	return s.interrupted(by)
}

// awaitWritable is awaitReadable for output.
func (s *signals) awaitWritable(by int64, other *Conn) error {
	if s.writeToken == nil {
		s.writeToken = make(chan struct{}, 1)
	}
	s.setDeadline(&s.writeBy, by)
	s.flags.Or(writeWaits)
	s.watch.arm(&s.Conn, other)
	if s.flags.Load()&writable != 0 || s.interrupted(by) != nil {
		s.wakeWrite()
	}
	<-s.writeToken
	seen := s.watch.disarm(other)
	s.writeBy.Store(0)
	switch {
	case s.flags.Load()&writable != 0:
		return nil
	case seen != nil:
		return seen
	}
	return s.interrupted(by)
}

// wakeReader wakes a waiting read, and reports whether there was one.
func (s *signals) wakeReader() bool {
	if s.flags.And(^readWaits)&readWaits == 0 {
		return false
	}
	s.readToken <- struct{}{}
	return true
}

func (s *signals) wakeWrite() {
	if s.flags.And(^writeWaits)&writeWaits != 0 {
		s.writeToken <- struct{}{}
	}
}

// wakeWatcher wakes the connection that watches this one.
func (s *signals) wakeWatcher() {
	if waiting := s.watchedBy.Load(); waiting != nil {
		waiting.wake()
	}
}

func (s *signals) lost() bool { return s.flags.Load()&broken != 0 }

func (s *signals) ended() bool { return s.flags.Load()&(finished|broken) != 0 }

func (*signals) signalsClose() bool { return true }

func (s *signals) watchFor(waiting *Conn) {
	s.watchedBy.Store(waiting)
	if s.ended() {
		waiting.wake()
	}
}

func (s *signals) unwatch() error {
	s.watchedBy.Store(nil)
	switch f := s.flags.Load(); {
	case f&broken != 0:
		return ErrLost
	case f&finished != 0:
		return ErrHalfClosed
	}
	return nil
}
