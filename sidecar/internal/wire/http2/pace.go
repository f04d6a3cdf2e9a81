package http2

// InitialWindow is the number of bytes that a backend may send on a new stream before any of them is read.
const InitialWindow = streamWindow

// Backlogged returns the number of streams that wait for the socket. Any goroutine may call it.
//
// A stream that waits for a window does not count, because a client may want all response heads before it
// takes any body.
func (s *Session) Backlogged() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.flushing {
		return 0
	}
	stalled := 1 // the stream whose data is being written
	for _, st := range s.open {
		if st.blocked && st.window > 0 {
			stalled++
		}
	}
	return stalled
}

// Writable reports whether Send would take data, or fail. If not, SignalWritable follows.
func (st *Stream) Writable() bool {
	s := st.session
	s.mu.Lock()
	defer s.mu.Unlock()
	st.blocked = st.reset == nil && st.room() <= 0
	return !st.blocked
}
