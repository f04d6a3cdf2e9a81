package http1

import "bytes"

// lines records how much of a section of lines was read. A line is parsed only once its LF
// has arrived, and bytes without an LF are not searched twice, so a long line that arrives
// byte by byte costs no more than others.
type lines struct {
	at   int // start of the next line
	seen int // there is no LF between at and here
}

// stalled reports whether the current line is still incomplete.
func (l *lines) stalled(buf []byte) bool {
	return l.seen > l.at && bytes.IndexByte(buf[l.seen:], '\n') < 0
}

// stop returns the error for a line that could not be parsed. That is fault if the line is
// complete. For an incomplete line it is tooLong if buf has reached the limit, and nil
// otherwise.
func (l *lines) stop(buf []byte, limit int, fault, tooLong error) error {
	if fault != nil && bytes.IndexByte(buf[l.at:], '\n') >= 0 {
		return fault
	}
	l.seen = len(buf)
	if len(buf) >= limit {
		return tooLong
	}
	return nil
}
