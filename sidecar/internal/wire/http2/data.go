package http2

import "time"

// data is a DATA frame whose payload is arriving. It is passed on as it comes, since a full
// frame does not fit a usual buffer.
type data struct {
	stream        uint32
	left, padding int // This many bytes of data and of padding are still missing.
	ends          bool
}

// beginData reads what precedes the data of a frame, and accounts for the whole frame.
func (s *Session) beginData(f frame, b []byte) (int, error) {
	d := data{stream: f.stream, left: f.length, ends: f.has(endStream)}
	used := frameHeader
	if f.has(padded) {
		if len(b) == 0 && f.length > 0 {
			return 0, nil
		}
		if f.length == 0 || int(b[0]) >= f.length {
			return 0, fatal(protocolError, "the padding is longer than its frame")
		}
		d.padding = int(b[0])
		d.left -= 1 + d.padding
		used++
	}
	if err := s.receiveFrame(f, d.left); err != nil {
		return 0, err
	}
	s.reader.data = d
	if d.left+d.padding == 0 {
		s.receive(d, nil, true)
		if !d.ends {
			return used, s.waste()
		}
	}
	return used, nil
}

// continueData passes on what has arrived of the frame's payload.
func (s *Session) continueData(b []byte) (used int) {
	d := &s.reader.data
	if n := min(len(b), d.left); n > 0 {
		d.left -= n
		used = n
		s.receive(*d, b[:n], d.left == 0)
	}
	n := min(len(b)-used, d.padding)
	d.padding -= n
	return used + n
}

// receiveFrame checks a DATA frame, with so many bytes of data, against the windows. It gives
// them back to that of the connection at once, so that a stream that is not read does not stop
// the others.
func (s *Session) receiveFrame(f frame, data int) error {
	r := &s.reader
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isIdle(f.stream) {
		return fatal(protocolError, "DATA for a stream that was never opened")
	}
	if r.window -= f.length; r.window < 0 {
		return fatal(flowControlError, "more DATA than the connection window allows")
	}
	r.credit += f.length
	if r.credit >= connectionWindow/2 {
		s.updateWindow(0, r.credit)
		r.window += r.credit
		r.credit = 0
	}
	switch st := s.find(f.stream); {
	case st == nil || st.reset != nil:
		if s.client || s.isForgiven(f.stream) {
			return nil // sent before the peer knew that the stream has ended
		}
		s.resetStream(f.stream, streamClosed)
		return s.countReset()
	case st.received:
		return s.refuseFrame(f.stream, streamClosed)
	case !st.inflow.allows(f.length):
		return s.refuseFrame(f.stream, flowControlError)
	default:
		st.inflow.unread += data
		st.inflow.credit += f.length - data // nobody reads the padding
	}
	return nil
}

// isForgiven reports whether we have reset a stream lately. The caller holds mu.
func (s *Session) isForgiven(id uint32) bool {
	for _, f := range s.forgiven {
		if f == id {
			return true
		}
	}
	return false
}

// LastSessionData returns when a client last sent DATA for any stream of the session, on the loop's clock.
func (st *Stream) LastSessionData() time.Duration {
	st.session.mu.Lock()
	defer st.session.mu.Unlock()
	return st.session.lastData
}

// receive passes a piece of data on to its stream. With last, the frame is complete.
func (s *Session) receive(d data, b []byte, last bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(b) > 0 && !s.client {
		s.lastData = s.loop.Now()
	}
	st := s.find(d.stream)
	if st == nil || st.reset != nil || st.received {
		return
	}
	if s.budget.Overcommitted() && len(b) > 0 {
		st.lose(errNoMemory) // the peer is not to blame
		st.refuse(enhanceYourCalm)
		s.host.Refused()
		return
	}
	st.receive(b)
	if last && d.ends {
		st.endInput(nil)
	}
}
