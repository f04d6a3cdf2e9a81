package http2

import (
	"encoding/binary"
	"errors"
	"runtime"
	"syscall"
	"time"
)

// controlWriteLimit limits the wait for a peer to read frames that belong to no stream.
const controlWriteLimit = 30 * time.Second

// flush writes the output, unless another task does. The caller holds mu, which flush releases.
// limit bounds the wait for the peer to read. With yield, other streams first get a chance to
// add their frames. A task with more to do than this writes once, and leaves further output to a
// task of its own.
//
// A write that times out ends all streams. So a request with little time left does not wait for
// a backend: it ends at its deadline, and the connection serves the others.
func (s *Session) flush(limit time.Duration, yield, hasMore bool) {
	if s.flushing || s.out.size == 0 {
		s.mu.Unlock()
		return
	}
	s.flushing = true
	if yield {
		s.mu.Unlock()
		runtime.Gosched()
		s.mu.Lock()
	}
	if s.client && limit < controlWriteLimit {
		s.writeNow()
		return
	}
	s.conn.SetWriteLimit(max(limit, s.dataLimit))
	s.write(hasMore)
}

// flushNow is flush for the task that reads the connection, which must not wait.
func (s *Session) flushNow() {
	if s.flushing || s.out.size == 0 {
		s.mu.Unlock()
		return
	}
	s.flushing = true
	s.writeNow()
}

// writeNow writes what needs no waiting, and leaves the rest to a task of its own. The caller has
// set flushing and holds mu, which writeNow releases.
func (s *Session) writeNow() {
	s.takeOutput()
	s.mu.Unlock()
	done, err := s.writing.write(s.conn, true)
	s.mu.Lock()
	s.signalBlocked()
	if err == nil && (!done || s.out.size > 0) {
		s.writeInBackground()
		return
	}
	s.written(err)
}

// takeOutput moves the output to the task that writes. The caller has set flushing and holds mu.
func (s *Session) takeOutput() {
	s.writing.take(&s.out)
	s.pongs, s.takenAt = 0, s.alive.sent
}

// writeInBackground continues to write in a task of its own. The caller has set flushing and
// holds mu, which it releases.
func (s *Session) writeInBackground() {
	s.mu.Unlock()
	s.loop.Go(func() {
		s.mu.Lock()
		s.conn.SetWriteLimit(max(controlWriteLimit, s.dataLimit))
		s.write(false)
	})
}

// write writes until there is no output. The caller has set flushing and holds mu, which write
// releases. With once, the rest of the output is left to another task.
func (s *Session) write(once bool) {
	var err error
	for first := true; err == nil && (s.writing.size > 0 || s.out.size > 0); first = false {
		if once && !first {
			s.writeInBackground()
			return
		}
		if s.writing.size == 0 {
			s.takeOutput()
		}
		s.mu.Unlock()
		_, err = s.writing.write(s.conn, false)
		s.mu.Lock()
		s.signalBlocked()
	}
	s.written(err)
}

// written ends a write. The caller holds mu, which written releases. After an error the task that
// reads the connection is woken to close it.
func (s *Session) written(err error) {
	s.flushing = false
	if err != nil && s.closedByBackend(err) {
		s.out.release()
		err = nil
	}
	if err != nil {
		s.out.release()
		s.abandon(err)
	}
	closing, why := s.closing, s.ended
	if closing {
		s.rest()
		s.out.release()
	}
	s.mu.Unlock()
	switch {
	case closing:
		s.host.Close(why)
	case err != nil:
		s.conn.Stop()
	}
}

// closedByBackend reports whether a write has failed because a backend has closed the connection.
// The task that reads ends such a session, since the unread input may have responses, a GOAWAY that
// says which requests can be sent again, or show that the backend speaks HTTP/1.1.
func (s *Session) closedByBackend(err error) bool {
	return s.client && (errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET))
}

// The methods below queue frames that belong to no stream's data. The caller holds mu.

func (s *Session) goAway(lastID uint32, code code, reason string) {
	if s.client {
		lastID = 0 // a backend opens no streams
	}
	payload := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, lastID), uint32(code))
	s.out.frame(goAwayFrame, 0, 0, append(payload, reason...)...)
}

func (s *Session) resetStream(id uint32, code code) {
	s.forgiven[s.resets%uint32(len(s.forgiven))] = id
	s.resets++
	s.out.frame(resetFrame, 0, id, 0, 0, 0, byte(code))
}

// updateWindow lets the peer send so many more bytes on a stream; 0: on the connection.
func (s *Session) updateWindow(id uint32, bytes int) {
	s.out.frame(windowUpdateFrame, 0, id, byte(bytes>>24), byte(bytes>>16), byte(bytes>>8), byte(bytes))
}
