package http1

import "bytes"

// Form is the form of a request target (RFC 9112, 3.2).
type Form uint8

// The forms of a request target.
const (
	Origin   Form = iota // /path?query
	Absolute             // http://host/path?query
	Asterisk             // *, with OPTIONS
	HostPort             // host:port, with CONNECT
)

// Request is the head of a request. The zero value is ready for Parse; Reset prepares a
// used one for the next head.
type Request struct {
	Head
	Method Span
	Target Span // Target is as received, without a fragment.
	Path   Span // Path excludes the query. It is empty if an absolute form has no path.
	Query  Span // Query follows the first '?'. It is valid if HasQuery is true.
	// Authority is the host and port that the request is for: from the target if that is
	// absolute, else from the Host field. It is empty in an HTTP/1.0 request with neither.
	Authority Span
	Form      Form
	HasQuery  bool
	IsHead    bool // IsHead is true if the method is HEAD, so the response has no body.
	IsGet     bool
	Secure    bool // Secure is true if the target is absolute, and its scheme demands TLS.

	// AcceptConnect is set before Parse by a forward proxy. Path and Authority of a CONNECT request are
	// its target. It also permits ws:// and wss:// in absolute form, which Python's aiohttp sends.
	AcceptConnect bool

	// AcceptEncodedSlash is set before Parse to permit %2F in the Host field. A gRPC client sends that for a target
	// that is a path, such as a key in a registry. EncodedSlash is true if the field has one.
	AcceptEncodedSlash, EncodedSlash bool

	// NeedsRepair is true if the target contains bytes from 0x80 on, such as raw UTF-8, which
	// a URI must percent-encode, or the Host field the zone of an IPv6 address, which means
	// nothing on another host (RFC 6874, 4), or an encoded slash; see AppendRepaired.
	NeedsRepair bool
	// Cookies is the number of Cookie fields. Clients may send several (RFC 9113, 8.2.3).
	Cookies int

	// ExpectContinue is true if the client waits for a 100 response before it sends the
	// body.
	ExpectContinue bool

	hasHost   bool
	badHost   Span   // badHost is the part of the Host field to repair: an IPv6 zone such as %eth0, or all of it for EncodedSlash.
	targetEnd uint32 // targetEnd is the end of the target, including the fragment.
}

// Reset clears the head but keeps its memory.
func (r *Request) Reset() {
	h := r.Head
	h.reset()
	*r = Request{Head: h}
}

// Parse reads the head of a request at the start of buf. It reports false while the head
// is incomplete: call it again with the same bytes and more after them. Errors are *Error.
func (r *Request) Parse(buf []byte, lim Limits) (bool, error) {
	if !r.started && len(buf) > 0 {
		if err := looksLikeRequest(buf[0]); err != nil {
			return false, identify(buf, requestSignatures, err)
		}
	}
	done, err := r.parse(buf, lim, r)
	if err != nil && !r.started {
		err = r.identifyRequest(buf, err)
	}
	return done, err
}

// identifyRequest returns a more specific error for a request line that was refused with
// err.
func (r *Request) identifyRequest(buf []byte, err error) error {
	if err == ErrHeadTooLarge { //nolint:errorlint // never wrapped
		return ErrTargetTooLong
	}
	return identify(buf, requestSignatures, err)
}

// looksLikeRequest checks the first byte before the line is complete, so that a client of
// another protocol gets its error at once.
func looksLikeRequest(c byte) error {
	if c == '\r' || c == '\n' || classes[c]&isTchar != 0 {
		return nil
	}
	return ErrNotHTTP
}

func (r *Request) startLine(buf []byte, start, end int) error {
	line := buf[:end]
	method := classEnd(line, start, isTchar)
	if method == start || method == end {
		return ErrRequestLine
	}
	if line[method] != ' ' {
		return ErrMethod
	}
	target := classEnd(line, method+1, isTarget)
	fragment := target
	if target > method+1 && target < end && (line[target] == '#' || line[target] >= 0x80) {
		fragment, target = r.lenientTarget(line, target)
	}
	if target == end && target > method+1 && string(line[start:method]) == "GET" {
		return ErrHTTP09
	}
	if target == method+1 || target == end {
		return ErrRequestLine
	}
	if line[target] != ' ' {
		return ErrTarget
	}
	r.Method, r.Target, r.targetEnd = span(start, method), span(method+1, fragment), uint32(target)
	if err := r.version(line[target+1:]); err != nil {
		return err
	}
	if err := r.method(line[start:method]); err != nil {
		return err
	}
	return r.target(buf)
}

// lenientTarget continues to scan a target at its first byte that no URI has there. Many
// clients send raw UTF-8 or Latin-1, and some a fragment when they use a proxy. Neither can
// change where the target ends. It returns where the fragment begins and where the target ends.
func (r *Request) lenientTarget(line []byte, at int) (fragment, end int) {
	fragment = -1
	for end = at; end < len(line) && line[end] > ' ' && line[end] != 0x7f; end++ {
		switch {
		case fragment >= 0:
		case line[end] == '#':
			fragment = end
		case line[end] >= 0x80:
			r.NeedsRepair = true
		}
	}
	if fragment < 0 {
		fragment = end
	}
	return fragment, end
}

// AppendRepaired appends the head in buf with a target that is percent-encoded where it has
// to be, without its fragment, and with a Host field that has no zone, and a hyphen for each encoded slash.
func (r *Request) AppendRepaired(dst, buf []byte) []byte {
	const digits = "0123456789ABCDEF"
	dst = append(dst, buf[:r.Target.Start]...)
	for _, c := range r.Target.Of(buf) {
		if c < 0x80 {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', digits[c>>4], digits[c&15])
		}
	}
	if r.badHost.Len() == 0 {
		return append(dst, buf[r.targetEnd:r.Size]...)
	}
	dst = append(dst, buf[r.targetEnd:r.badHost.Start]...)
	if r.EncodedSlash {
		dst = append(dst, withoutSlashes(r.badHost.Of(buf))...)
	}
	return append(dst, buf[r.badHost.End:r.Size]...)
}

func (r *Request) method(m []byte) error {
	switch string(m) {
	case "GET":
		r.IsGet = true
	case "HEAD":
		r.IsHead = true
	case "CONNECT":
		if !r.AcceptConnect {
			return ErrConnect
		}
		r.Form = HostPort
	case "TRACE":
		return ErrTrace
	}
	return nil
}

func (r *Request) version(v []byte) error {
	switch string(v) {
	case "HTTP/1.1":
		r.Minor = 1
		return nil
	case "HTTP/1.0":
		return nil
	}
	if len(v) == 8 && string(v[:5]) == "HTTP/" && v[6] == '.' && classes[v[5]]&classes[v[7]]&isDigit != 0 {
		return ErrVersion
	}
	return ErrRequestLine
}

func (r *Request) target(buf []byte) error {
	target := r.Target.Of(buf)
	switch {
	case r.Form == HostPort:
		return r.hostPort(target)
	case target[0] == '/':
		r.splitPath(buf, r.Target)
		return nil
	case len(target) == 1 && target[0] == '*':
		if string(r.Method.Of(buf)) != "OPTIONS" {
			return ErrTargetForm
		}
		r.Form, r.Path = Asterisk, r.Target
		return nil
	}
	return r.absolute(buf, target)
}

func (r *Request) hostPort(target []byte) error {
	colon := bytes.LastIndexByte(target, ':')
	if !validAuthority(target) || colon <= bytes.LastIndexByte(target, ']') || colon == len(target)-1 {
		return ErrConnectTarget
	}
	r.Authority, r.Path = r.Target, r.Target
	return nil
}

func (r *Request) absolute(buf, target []byte) error {
	skip := 0
	switch {
	case len(target) > 7 && EqualFold(target[:7], "http://"):
		skip = 7
	case len(target) > 8 && EqualFold(target[:8], "https://"):
		skip, r.Secure = 8, true
	case r.AcceptConnect && len(target) > 5 && EqualFold(target[:5], "ws://"):
		skip = 5
	case r.AcceptConnect && len(target) > 6 && EqualFold(target[:6], "wss://"):
		skip, r.Secure = 6, true
	default:
		return ErrTargetForm
	}
	authority := target[skip:]
	if i := bytes.IndexAny(authority, "/?"); i >= 0 {
		authority = authority[:i]
	}
	if !validAuthority(authority) {
		return ErrAuthority
	}
	start := int(r.Target.Start) + skip
	r.Form = Absolute
	r.Authority = span(start, start+len(authority))
	r.splitPath(buf, Span{r.Authority.End, r.Target.End})
	return nil
}

func (r *Request) splitPath(buf []byte, s Span) {
	r.Path = s
	if i := bytes.IndexByte(s.Of(buf), '?'); i >= 0 {
		r.HasQuery = true
		r.Path.End = s.Start + uint32(i)
		r.Query = Span{r.Path.End + 1, s.End}
	}
}

func (r *Request) noteField(buf []byte, f Field) error {
	switch f.ID {
	case Host:
		if !r.noteHost(buf, f.Value) {
			return ErrHost
		}
		if r.hasHost {
			return ErrHostCount
		}
		r.hasHost = true
		if r.Form != Absolute && r.Form != HostPort {
			r.Authority = f.Value
		}
	case Expect:
		if !EqualFold(f.Value.Of(buf), "100-continue") {
			return ErrExpect
		}
		r.ExpectContinue = true
	case Cookie:
		r.Cookies++
	default:
		return r.note(buf, f)
	}
	return nil
}

// noteHost reports whether a Host field is valid. Python and Node.js include the zone of an
// address.
func (r *Request) noteHost(buf []byte, value Span) bool {
	host := value.Of(buf)
	if validAuthority(host) {
		return true
	}
	if r.AcceptEncodedSlash && validAuthority(withoutSlashes(host)) {
		r.badHost, r.EncodedSlash, r.NeedsRepair = value, true, true
		return true
	}
	from, to := zoneOf(host)
	if from == to || !validIPv6(host[1:from]) || !validPort(host[to+1:]) {
		return false
	}
	r.badHost = Span{value.Start + uint32(from), value.Start + uint32(to)}
	r.NeedsRepair = true
	return true
}

func (r *Request) finish() error {
	if r.Form == HostPort { // its Host field means nothing, and some clients send none
		if r.Body().Kind != None {
			return ErrConnectBody
		}
		return nil
	}
	if r.Minor == 0 {
		if r.chunked {
			return ErrTEVersion
		}
		r.ExpectContinue = false // HTTP/1.0 clients do not understand 1xx responses (RFC 9110, 10.1.1)
		return nil
	}
	if !r.hasHost {
		return ErrHostCount
	}
	return nil
}

// Body returns the framing of the request's body. A request without a length has no body
// (RFC 9112, 6.3).
func (r *Request) Body() Framing {
	switch {
	case r.chunked:
		return Framing{Kind: Chunked}
	case r.length > 0:
		return Framing{Kind: Length, Length: r.length}
	}
	return Framing{Kind: None, Declared: r.declared}
}

// SetLength makes Body return this length, for a chunked body that was read completely.
func (r *Request) SetLength(n int64) { r.chunked, r.length, r.declared = false, n, true }

// Idempotent reports whether the request may be repeated when the result of the first
// attempt is unknown (RFC 9110, 9.2.2).
func (r *Request) Idempotent(buf []byte) bool {
	if r.IsGet || r.IsHead {
		return true
	}
	switch string(r.Method.Of(buf)) {
	case "OPTIONS", "PUT", "DELETE":
		return true
	}
	return false
}

// PassedBy reports whether a proxy of this name has already forwarded the request: whether
// an X-Outrider-Via or Via field (RFC 9110, 7.6.3) contains it.
func (r *Request) PassedBy(buf []byte, name string) bool { return r.Passes(buf, name) > 0 }

// Passes returns how often a proxy of this name has forwarded the request. A proxy that writes both
// X-Outrider-Via and Via counts once for each pass.
func (r *Request) Passes(buf []byte, name string) int {
	var own, standard int
	for _, f := range r.Fields {
		if f.ID != Via && f.ID != XOutriderVia {
			continue
		}
		for hop := range Tokens(f.Value.Of(buf)) {
			count := &own
			if f.ID == Via {
				count = &standard
				_, hop = cutBlank(hop) // after the protocol
				hop, _ = cutBlank(hop)
			}
			if len(hop) > 0 && string(hop) == name {
				*count++
			}
		}
	}
	return max(own, standard)
}

// cutBlank splits b at the first run of blanks.
func cutBlank(b []byte) (before, after []byte) {
	i := bytes.IndexAny(b, " \t")
	if i < 0 {
		return b, nil
	}
	return b[:i], trim(b[i:])
}
