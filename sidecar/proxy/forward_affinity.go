package proxy

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
)

// Some backends create sessions that only they know, and name them in a response field or a
// cookie. The value that the client gets ends with a tag of the backend, which is removed again
// from the client's requests. So there is no table of sessions, and every sidecar that knows the
// backend can serve them.

// tagMark precedes the tag in a value. Apps hardly use it, and cookies and field values may
// contain it.
const tagMark = "~or"

// tagSize is the length of a tag with its mark.
const tagSize = len(tagMark) + 8

// stickySession is the backend that a request belongs to.
type stickySession struct {
	tag    uint32
	exists bool
}

// untagSession removes the tags from a request head, and remembers the first one.
func (x *forwarding) untagSession(head []byte) []byte {
	for _, end := range slices.Backward(findSessions(head, x.policy.Session, "Cookie")) {
		start := end - tagSize
		if start < 0 || string(head[start:start+len(tagMark)]) != tagMark {
			continue
		}
		if tag, err := strconv.ParseUint(string(head[start+len(tagMark):end]), 16, 32); err == nil {
			x.affinity = stickySession{uint32(tag), true}
			head = slices.Delete(head, start, end)
		}
	}
	return head
}

// tagSession adds the tag of the backend to the sessions in the response head in x.out.
func (x *exchange) tagSession() {
	text := fmt.Appendf(nil, "%s%08x", tagMark, x.up.backend.Tag())
	for _, end := range slices.Backward(findSessions(x.out, x.policy.Session, setCookie)) {
		x.out = slices.Insert(x.out, end, text...)
	}
}

// findSessions returns the ends of the values in a head that name a session. cookies is the name of
// the fields that contain cookies.
func findSessions(head []byte, s cluster.Session, cookies string) (ends []int) {
	name := s.Header
	if s.Cookie != "" {
		name = cookies
	}
	for at := bytes.Index(head, []byte("\r\n")) + 2; ; {
		size := bytes.Index(head[at:], []byte("\r\n"))
		if size <= 0 {
			return ends
		}
		line := head[at : at+size]
		if colon := bytes.IndexByte(line, ':'); colon > 0 && http1.EqualFold(line[:colon], name) {
			for _, end := range sessionEnds(line, colon+1, s.Cookie, cookies != setCookie) {
				ends = append(ends, at+end)
			}
		}
		at += size + 2
	}
}

// sessionEnds returns the ends of the values in a line that name a session: of the field, or of a
// cookie. Only requests have several cookies in a line. Empty values name none; quotes stay outside.
func sessionEnds(line []byte, start int, cookie string, several bool) (ends []int) {
	for start < len(line) {
		size := len(line) - start
		if cookie != "" {
			if semicolon := bytes.IndexByte(line[start:], ';'); semicolon >= 0 {
				size = semicolon
			}
		}
		part := bytes.TrimRight(line[start:start+size], " \t")
		value := bytes.TrimLeft(part, " \t")
		if cookie != "" {
			name, rest, _ := bytes.Cut(value, []byte("="))
			if value = rest; string(name) != cookie {
				value = nil
			}
		}
		if end := start + len(part); len(unquoted(value)) > 0 {
			if len(unquoted(value)) < len(value) {
				end--
			}
			ends = append(ends, end)
		}
		if !several || cookie == "" {
			return ends
		}
		start += size + 1
	}
	return ends
}
