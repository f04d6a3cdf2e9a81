package http2

import (
	"slices"
	"testing"
	"time"
)

func TestNewestAndLongestWaitingStreamTakeTurnsEvenIfAnotherAlwaysRunsFirst(t *testing.T) {
	for name, limit := range map[string]int64{"memory is plentiful": 0, "memory is short": 1} {
		s := unconnected()
		s.budget.SetLimit(limit, time.Second)
		s.window, s.flushing = maxWindow, true
		for id := uint32(1); id <= 9; id += 2 {
			st := &Stream{session: s, id: id, window: maxWindow}
			st.Init(nil)
			s.open = append(s.open, st)
		}
		s.open[1].window = 0 // it could not use a turn
		data := make([]byte, maxFrameSize)
		var served []uint32
		for range 7 {
			for _, st := range s.open {
				frames := 0
				for st.writer.data = len(data); st.sendData(data) > 0; st.writer.data = len(data) {
					frames++
				}
				if st != s.open[0] {
					served = append(served, slices.Repeat([]uint32{st.id}, frames)...)
				}
			}
			s.takeOutput() // writing keeps its buffers, so that memory stays short
			s.signalBlocked()
		}
		if want := []uint32{9, 7, 9, 5, 9, 7}; !slices.Equal(served, want) {
			t.Errorf("%s: the other streams have sent frames in the order %v, want %v", name, served, want)
		}
	}
}

func TestOneShortMessageOfAStreamPassesTheDownloadsInEachWrite(t *testing.T) {
	s := unconnected()
	s.window, s.flushing = maxWindow, true
	video, events := &Stream{session: s, id: 1, window: maxWindow}, &Stream{session: s, id: 3, window: maxWindow}
	send := func(st *Stream, size int) bool {
		st.writer.data = size
		return st.sendData(make([]byte, size)) == size
	}
	send(events, 1)
	for write := range 2 {
		s.takeOutput()
		for full := false; !full; {
			full = !send(video, maxFrameSize)
		}
		if long, first, second := send(events, 513), send(events, 512), send(events, 1); long || !first || second {
			t.Errorf("write %d has taken a long message: %t, a short one: %t, another: %t", write, long, first, second)
		}
	}
	if send(&Stream{session: s, id: 5, window: maxWindow}, 1) {
		t.Error("a new response has passed")
	}
}
