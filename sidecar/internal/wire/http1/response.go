package http1

// Response is the head of a response. The zero value is ready for Parse; Reset prepares a
// used one for the next head.
type Response struct {
	Head
	Status int
	Reason Span
	// ToHead says that the response answers a HEAD request. The caller sets it before Parse;
	// Reset keeps it.
	ToHead bool
	// Deviations holds what Parse has accepted although it breaks the grammar.
	Deviations Deviations

	repair repair
	// These are faults of framing fields that were accepted so far. They matter only if there is a body.
	lengthFault error // lengthFault is irrelevant if the body is chunked.
	codingFault error
}

// Reset clears the head but keeps its memory.
func (r *Response) Reset() {
	r.Head.reset()
	r.Status, r.Reason = 0, Span{}
	if r.repair.active {
		r.Deviations, r.lengthFault, r.codingFault = 0, nil, nil
		r.repair.reset()
	}
}

// Parse reads the head of a response at the start of buf. It reports false while the head is
// incomplete: call it again with the same bytes and more after them. Errors are *Error.
//
// Parse accepts heads that break the grammar if common clients agree on their meaning. It
// repairs them, so that the spans point into [Response.Source] and everything in them
// follows the grammar.
func (r *Response) Parse(buf []byte, lim Limits) (bool, error) {
	if !r.repair.active {
		done, err := r.ParseStrict(buf, lim)
		if err == nil || !repairable(err) {
			return done, err
		}
		r.repair.active = true
	}
	return r.parseLenient(buf, lim)
}

// ParseStrict is Parse for heads that follow the grammar.
func (r *Response) ParseStrict(buf []byte, lim Limits) (bool, error) {
	if len(buf) > 0 && buf[0] != 'H' {
		return false, refuseStart(buf)
	}
	return r.parse(buf, lim, r)
}

// refuseStart returns the error for a response that does not begin with an H, or nil if it
// takes more bytes to choose one. Only ErrStatusLine can be repaired.
func refuseStart(buf []byte) error {
	const name = "http"
	n := min(len(buf), len(name))
	switch lower := EqualFold(buf[:n], name[:n]); {
	case lower && n < len(name):
		return nil
	case lower, buf[0] == '\r', buf[0] == '\n':
		return ErrStatusLine
	}
	return identifyResponse(buf, ErrNotHTTP)
}

// Source returns the bytes that the spans point into: buf, from which the head was parsed,
// or its repaired copy.
func (r *Response) Source(buf []byte) []byte {
	if r.repair.active {
		return r.repair.head
	}
	return buf
}

// repairable reports whether a head that was refused with err may be repaired.
func repairable(err error) bool {
	if err == ErrHeadTooLarge || err == ErrTooMany { //nolint:errorlint // never wrapped
		return false
	}
	e, ok := err.(*Error) //nolint:errorlint // never wrapped
	return ok && e != ErrNotHTTP && e.Protocol == ""
}

func (r *Response) parseLenient(buf []byte, lim Limits) (bool, error) {
	raw := buf[:min(len(buf), lim.Head)]
	size, err := r.repair.end(raw)
	switch {
	case err != nil:
		return false, err
	case size == 0 && len(buf) >= lim.Head:
		return false, ErrHeadTooLarge
	case size == 0:
		return false, nil
	}
	r.Head.reset()
	r.lengthFault, r.codingFault = nil, nil
	r.Deviations = r.repair.run(raw[:size])
	repaired := r.repair.head
	done, err := r.parse(repaired, Limits{Head: len(repaired) + 1, Fields: lim.Fields}, (*lenientResponse)(r))
	r.Size = size
	return done, err
}

// Status codes that are valid in a response (RFC 9110, 15).
const (
	minStatus = 100
	maxStatus = 599
)

// startLine reads `HTTP/1.x SP 3DIGIT SP reason`. Many servers that send no reason also
// leave out the space before it, which is accepted.
func (r *Response) startLine(buf []byte, start, end int) error {
	line := buf[start:end]
	if len(line) < 12 || string(line[:7]) != "HTTP/1." || line[7] != '0' && line[7] != '1' || line[8] != ' ' {
		return ErrStatusLine
	}
	if len(line) > 12 && line[12] != ' ' || !all(line[9:12], isDigit) || valueEnd(line, 12) < len(line) {
		return ErrStatusLine
	}
	r.setStatusLine(line, start, end)
	if r.Status < minStatus || r.Status > maxStatus {
		return ErrStatusCode
	}
	return nil
}

// setStatusLine takes over a valid status line, which is at start:end of its buffer.
func (r *Response) setStatusLine(line []byte, start, end int) {
	r.Minor = int(line[7] - '0')
	r.Status = int(line[9]-'0')*100 + int(line[10]-'0')*10 + int(line[11]-'0')
	r.Reason = span(min(start+13, end), end)
}

func (r *Response) noteField(buf []byte, f Field) error { return r.note(buf, f) }

func (r *Response) finish() error {
	if r.Minor == 0 && r.chunked {
		return ErrTEVersion
	}
	return nil
}

// Interim reports whether this is a 1xx response, which a final response follows
// (RFC 9110, 15.2).
func (r *Response) Interim() bool { return r.Status < 200 }

// BodyAllowed reports whether a response with this status can have a body; toHead is true
// if it answers a HEAD request (RFC 9112, 6.3).
func BodyAllowed(status int, toHead bool) bool {
	return !toHead && status >= 200 && status != 204 && status != 304
}

// lengthAllowed reports whether a response with this status may have a Content-Length
// (RFC 9110, 8.6).
func lengthAllowed(status int) bool { return status >= 200 && status != 204 }

// ForbiddenBody reports whether the head announces a body that the status does not allow.
// Some servers send such a body, or its last chunk, so the connection must not be reused.
func (r *Response) ForbiddenBody() bool {
	return !lengthAllowed(r.Status) && (r.chunked || r.length > 0)
}

// SetLength makes Body return this length, whatever the head says.
func (r *Response) SetLength(n int64) { r.chunked, r.length, r.declared = false, n, true }

// Body returns the framing of the response's body. For responses to HEAD and with status
// 304, Declared and Length describe the body that a GET would have returned.
func (r *Response) Body() Framing {
	if !BodyAllowed(r.Status, r.ToHead) {
		if r.declared && lengthAllowed(r.Status) {
			return Framing{Kind: None, Declared: true, Length: r.length}
		}
		return Framing{Kind: None}
	}
	switch {
	case r.chunked:
		return Framing{Kind: Chunked}
	case r.length > 0:
		return Framing{Kind: Length, Length: r.length}
	case r.declared:
		return Framing{Kind: None, Declared: true}
	}
	return Framing{Kind: UntilClose}
}
