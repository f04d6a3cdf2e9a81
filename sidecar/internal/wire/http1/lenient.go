package http1

import "bytes"

// repair turns a response head that breaks the grammar into one that keeps it. Servers send
// such heads, and browsers, curl, nginx and HAProxy accept them. Only the lines are
// repaired here; lenientResponse decides about the framing.
type repair struct {
	active bool   // the strict parser has refused the head
	raw    lines  // progress in the head as received
	begun  bool   // the status line was found in raw
	head   []byte // the repaired head; its memory is reused

	keeps   bool // the current field is valid, so that its continuation lines count
	field   int  // start of the current field in head
	changed bool // the current field was repaired
}

// reset clears the state but keeps the memory, unless there is very much.
func (p *repair) reset() {
	const maxKept = 64 << 10
	if p.head = p.head[:0]; cap(p.head) > maxKept {
		p.head = nil
	}
	*p = repair{head: p.head}
}

// end returns the size of the head as received, or 0 while it is incomplete.
func (p *repair) end(buf []byte) (int, error) {
	for {
		from := max(p.raw.at, p.raw.seen)
		lf := bytes.IndexByte(buf[from:], '\n')
		if lf < 0 {
			p.raw.seen = len(buf)
			return 0, nil
		}
		line := bytes.TrimRight(buf[p.raw.at:from+lf], "\r")
		switch {
		case p.begun && len(line) == 0:
			return from + lf + 1, nil
		case p.begun, len(line) == 0: // a field, or an empty line before the status line
		default:
			if _, _, p.begun = cutStatusLine(line); !p.begun {
				return 0, ErrStatusLine
			}
		}
		p.raw.at = from + lf + 1
	}
}

// run repairs a complete head and returns the deviations that it removed.
func (p *repair) run(raw []byte) (found Deviations) {
	p.head, p.keeps, p.changed = p.head[:0], false, false
	if raw[0] == '\r' || raw[0] == '\n' {
		raw = bytes.TrimLeft(raw, "\r\n")
		found = emptyLines
	}
	for first := true; len(raw) > 0; first = false {
		lf := bytes.IndexByte(raw, '\n')
		line := bytes.TrimRight(raw[:lf], "\r")
		switch lf - len(line) {
		case 0:
			found |= lineEnds
		case 1:
		default:
			found |= strayCR
		}
		raw = raw[lf+1:]
		switch {
		case first:
			found |= p.statusLine(line)
		case len(line) == 0:
		case isBlank(line[0]):
			found |= folds | p.continuation(line)
		default:
			found |= p.endField() | p.beginField(line)
		}
	}
	found |= p.endField()
	p.head = append(p.head, "\r\n"...)
	return found
}

// cutStatusLine returns the minor version of HTTP/1 that applies to a status line, and its
// part from the status code on. It accepts any version, complete or not, in any case, since
// only the difference between HTTP/1.0 and later versions has a meaning. It also accepts
// blanks in any number, and a reason that follows the status code directly: IIS sends codes
// such as 403.1.
func cutStatusLine(line []byte) (minor byte, rest []byte, valid bool) {
	if len(line) < 4 || !EqualFold(line[:4], "http") {
		return 0, nil, false
	}
	end := 4
	if end < len(line) && line[end] == '/' {
		end++
	}
	for end > 4 && end < len(line) && (line[end] == '.' || classes[line[end]]&isDigit != 0) {
		end++
	}
	if string(line[4:end]) > "/1.0" {
		minor = 1
	}
	rest = trim(line[end:])
	valid = end < len(line) && isBlank(line[end]) &&
		len(rest) >= 3 && all(rest[:3], isDigit) && rest[0] != '0' && (len(rest) == 3 || classes[rest[3]]&isDigit == 0)
	return minor, rest, valid
}

func (p *repair) statusLine(line []byte) Deviations {
	minor, rest, _ := cutStatusLine(line)
	p.head = append(append(p.head, "HTTP/1."...), '0'+minor, ' ')
	p.head = append(append(p.head, rest[:3]...), ' ')
	p.clean(trim(rest[3:]))
	same := bytes.HasPrefix(p.head, line) // the last blank may be missing
	p.head = append(p.head, "\r\n"...)
	if same {
		return 0
	}
	return statusLine
}

// beginField appends a field line, or drops it if its name is invalid.
func (p *repair) beginField(line []byte) (found Deviations) {
	colon := bytes.IndexByte(line, ':')
	name := bytes.TrimRight(line[:max(colon, 0)], " \t")
	if p.keeps = IsToken(name); !p.keeps {
		if resemblesFraming(line[:max(colon, 0)]) {
			found = framingFields
		}
		return found | fieldNames
	}
	p.field = len(p.head)
	if len(name) < colon {
		found = fieldNames
	}
	p.head = append(append(p.head, name...), ": "...)
	if p.clean(trim(line[colon+1:])) {
		found |= fieldValues
	}
	p.head = append(p.head, "\r\n"...)
	p.changed = found != 0
	return found
}

// continuation joins a folded line to its field (RFC 9112, 5.2).
func (p *repair) continuation(line []byte) (found Deviations) {
	if !p.keeps {
		return 0
	}
	p.head = append(p.head[:len(p.head)-len("\r\n")], ' ')
	if p.clean(trim(line)) {
		found = fieldValues
	}
	p.head = append(p.head, "\r\n"...)
	p.changed = true
	return found
}

// endField reports whether the field that ends here frames the message and was repaired.
func (p *repair) endField() Deviations {
	if !p.keeps || !p.changed {
		return 0
	}
	line := p.head[p.field:]
	switch fieldID(line[:bytes.IndexByte(line, ':')]) {
	case ContentLength, TransferEncoding:
		return framingFields
	}
	return 0
}

// clean appends text with a space for each control character (RFC 9110, 5.5), and reports
// whether there was any.
func (p *repair) clean(text []byte) (found bool) {
	for len(text) > 0 {
		n := valueEnd(text, 0)
		p.head = append(p.head, text[:n]...)
		if n == len(text) {
			return found
		}
		p.head, text, found = append(p.head, ' '), text[n+1:], true
	}
	return found
}

// resemblesFraming reports whether a lenient parser could read an invalid name as that of a
// framing field.
func resemblesFraming(name []byte) bool {
	return sameLetters(name, "contentlength") || sameLetters(name, "transferencoding")
}

func sameLetters(name []byte, lower string) bool {
	for _, c := range name {
		if c |= 0x20; c < 'a' || c > 'z' {
			continue
		}
		if len(lower) == 0 || c != lower[0] {
			return false
		}
		lower = lower[1:]
	}
	return len(lower) == 0
}

// lenientResponse evaluates a repaired head. It accepts contradictory framing where all
// common clients agree about the end of the body.
type lenientResponse Response

func (r *lenientResponse) startLine(buf []byte, start, end int) error {
	(*Response)(r).setStatusLine(buf[start:end], start, end)
	if r.Status > maxStatus {
		r.Deviations |= statusCode
	}
	return nil
}

func (r *lenientResponse) noteField(buf []byte, f Field) error {
	switch f.ID {
	case ContentLength:
		r.noteLengths(f.Value.Of(buf))
	case TransferEncoding:
		r.noteCodings(f.Value.Of(buf))
	case Connection:
		return r.noteOptions(f.Value.Of(buf), maxLenientOptions)
	default:
		return r.note(buf, f)
	}
	return nil
}

// noteLengths reads a list of equal lengths as one.
func (r *lenientResponse) noteLengths(list []byte) {
	if _, plain := parseLength(list); !plain {
		r.Deviations |= lengthList
	}
	empty := true
	for value := range Tokens(list) {
		for len(value) > 1 && value[0] == '0' {
			value = value[1:]
		}
		n, ok := parseLength(value)
		switch {
		case !ok:
			r.lengthFault = ErrLength
		case r.declared && n != r.length:
			r.lengthFault = ErrLengthDiffer
			r.Deviations |= lengthsDiffer
		}
		r.length, r.declared, empty = n, true, false
	}
	if empty {
		r.lengthFault = ErrLength
	}
}

// noteCodings ignores `identity`, which RFC 2616 had, and `none`, and reads a repeated
// `chunked` as one.
func (r *lenientResponse) noteCodings(list []byte) {
	if r.chunked || !EqualFold(list, "chunked") {
		r.Deviations |= codings
	}
	for coding := range Tokens(list) {
		switch {
		case EqualFold(coding, "chunked"):
			r.chunked = true
		case !EqualFold(coding, "identity") && !EqualFold(coding, "none"):
			r.codingFault = ErrTE
		}
	}
}

func (r *lenientResponse) finish() error {
	fault := r.codingFault
	if fault == nil && !r.chunked {
		fault = r.lengthFault
	}
	if fault != nil && BodyAllowed(r.Status, r.ToHead) {
		return fault
	}
	if fault != nil { // there is no body whose end it could hide
		r.declared, r.length, r.chunked = false, 0, false
	}
	if !r.chunked {
		return nil
	}
	if r.declared || r.lengthFault != nil { // chunked takes precedence (RFC 9112, 6.3)
		r.Deviations |= lengthAndChunked
		r.declared, r.length = false, 0
	}
	if r.Minor == 0 {
		r.Deviations |= chunkedInHTTP10
	}
	return nil
}
