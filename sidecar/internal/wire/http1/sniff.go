package http1

import "bytes"

// BeginsRequest reports whether the first bytes of a connection are likely to be a request of HTTP/1 or
// the preface of HTTP/2, and whether more of them can change that. The parser may still refuse them.
func BeginsRequest(buf []byte) (likely, certain bool) {
	buf = bytes.TrimLeft(buf, "\r\n") // RFC 9112, 2.2
	method := classEnd(buf, 0, isTchar)
	switch {
	case method == len(buf):
		return false, false
	case method == 0 || buf[method] != ' ':
		return false, true
	}
	line, _, complete := bytes.Cut(buf[method+1:], []byte("\n"))
	if complete {
		return bytes.Contains(line, []byte(" HTTP/")), true
	}
	return bytes.HasPrefix(line, []byte("/")), false
}
