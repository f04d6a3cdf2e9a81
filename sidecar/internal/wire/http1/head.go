package http1

import "bytes"

// Limits restrict the size of a head.
type Limits struct {
	Head   int // bytes, including the empty line at the end
	Fields int // number of field lines
}

// Limits on the total size of the Connection fields in bytes, because each field of the
// head has to be looked up in them.
const (
	maxOptions        = 1 << 10
	maxLenientOptions = 16 << 10
)

// Head is the common part of request and response heads. Its spans point into the buffer
// that was given to Parse.
type Head struct {
	Fields []Field
	Size   int // bytes of the complete head
	Minor  int // minor version: HTTP/1.Minor

	// Connection options.
	Close, KeepAlive, Upgrade bool
	// Nominates is true if Connection names fields to be removed; see Nominated.
	Nominates bool

	lines    lines
	end      int   // size of the parsed head; differs from Size if it was repaired
	options  int   // total size of the Connection fields in bytes
	started  bool  // the start line was read
	length   int64 // value of Content-Length
	declared bool  // there is a Content-Length field
	chunked  bool
}

func (h *Head) reset() {
	*h = Head{Fields: h.Fields[:0]}
}

// message is the part of the parser that differs between requests and responses: the start
// line, buf[start:end], the meaning of known fields, and the final checks.
type message interface {
	startLine(buf []byte, start, end int) error
	noteField(buf []byte, f Field) error
	finish() error
}

// parse reads all complete lines of buf and reports whether the head is complete. It may
// be called again for the same bytes: a faulty line and the empty line at the end are not
// marked as read, so the result stays the same.
func (h *Head) parse(buf []byte, lim Limits, m message) (bool, error) {
	buf = buf[:min(len(buf), lim.Head)]
	if h.lines.stalled(buf) {
		return false, h.stop(buf, lim, nil)
	}
	for !h.started {
		if more, err := h.parseStartLine(buf, m); err != nil || more {
			return false, h.stop(buf, lim, err)
		}
	}
	for {
		f, next, err := scanField(buf, h.lines.at)
		switch {
		case err != nil, next == 0:
			return false, h.stop(buf, lim, err)
		case f.Name.Len() == 0:
			if err := m.finish(); err != nil {
				return false, err
			}
			h.Size, h.end = next, next
			return true, nil
		case len(h.Fields) >= lim.Fields:
			return false, ErrTooMany
		}
		if f.ID != Other {
			if err := m.noteField(buf, f); err != nil {
				return false, err
			}
		}
		h.Fields = append(h.Fields, f)
		h.lines.at = next
	}
}

func (h *Head) stop(buf []byte, lim Limits, fault error) error {
	return h.lines.stop(buf, lim.Head, fault, ErrHeadTooLarge)
}

// parseStartLine reads the start line, or an empty line before it, which is ignored
// (RFC 9112, 2.2). It reports whether it needs more bytes.
func (h *Head) parseStartLine(buf []byte, m message) (more bool, err error) {
	start := h.lines.at
	lf := bytes.IndexByte(buf[start:], '\n')
	if lf < 0 {
		return true, nil
	}
	end := start + lf - 1
	if lf > 0 && buf[end] != '\r' {
		return false, ErrBareLF
	}
	if end <= start {
		h.lines.at = end + 2
		return false, nil
	}
	if err := m.startLine(buf, start, end); err != nil {
		return false, err
	}
	h.started, h.lines.at = true, end+2
	return false, nil
}

// note evaluates the fields that have the same meaning in requests and responses.
func (h *Head) note(buf []byte, f Field) error {
	switch f.ID {
	case ContentLength:
		return h.noteLength(f.Value.Of(buf))
	case TransferEncoding:
		return h.noteTransferEncoding(f.Value.Of(buf))
	case Connection:
		return h.noteOptions(f.Value.Of(buf), maxOptions)
	}
	return nil
}

func (h *Head) noteLength(value []byte) error {
	n, ok := parseLength(value)
	switch {
	case !ok:
		return ErrLength
	case h.chunked:
		return ErrLengthAndTE
	case h.declared && h.length != n:
		return ErrLengthDiffer
	}
	h.length, h.declared = n, true
	return nil
}

func (h *Head) noteTransferEncoding(value []byte) error {
	switch {
	case h.declared:
		return ErrLengthAndTE
	case h.chunked || !EqualFold(value, "chunked"):
		return ErrTE
	}
	h.chunked = true
	return nil
}

// noteOptions evaluates a Connection field.
func (h *Head) noteOptions(value []byte, limit int) error {
	if h.options += len(value); h.options > limit {
		return ErrConnection
	}
	for token := range Tokens(value) {
		switch {
		case EqualFold(token, "close"):
			h.Close = true
		case EqualFold(token, "keep-alive"):
			h.KeepAlive = true
		case EqualFold(token, "upgrade"):
			h.Upgrade = true
		default:
			h.Nominates = true
		}
	}
	return nil
}

// Persistent reports whether the sender wants to keep the connection open after this
// exchange (RFC 9112, 9.3).
func (h *Head) Persistent() bool {
	return !h.Close && (h.Minor > 0 || h.KeepAlive)
}

// Nominated reports whether a Connection field names this field, which is then meant for
// the next hop only (RFC 9110, 7.6.1).
func (h *Head) Nominated(buf []byte, name []byte) bool {
	for _, f := range h.Fields {
		if f.ID != Connection {
			continue
		}
		for token := range Tokens(f.Value.Of(buf)) {
			if sameName(token, name) {
				return true
			}
		}
	}
	return false
}

// Lookup returns the value of the first field with this id, which must not be Other.
func (h *Head) Lookup(buf []byte, id FieldID) ([]byte, bool) {
	for _, f := range h.Fields {
		if f.ID == id {
			return f.Value.Of(buf), true
		}
	}
	return nil, false
}

// Line returns the line of field i of a complete head, including its CRLF.
func (h *Head) Line(buf []byte, i int) []byte {
	end := uint32(h.end - 2)
	if i+1 < len(h.Fields) {
		end = h.Fields[i+1].Name.Start
	}
	return buf[h.Fields[i].Name.Start:end]
}

// parseLength accepts digits only: no sign, blank or list (RFC 9110, 8.6).
func parseLength(value []byte) (int64, bool) {
	if len(value) == 0 || len(value) > 18 {
		return 0, false
	}
	n := int64(0)
	for _, c := range value {
		if classes[c]&isDigit == 0 {
			return 0, false
		}
		n = n*10 + int64(c-'0')
	}
	return n, true
}
