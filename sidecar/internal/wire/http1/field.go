package http1

// Field is a field line of a head or of a trailer section.
type Field struct {
	Name, Value Span // Value excludes the surrounding blanks
	ID          FieldID
}

// FieldID identifies a field that matters to the proxy.
type FieldID uint8

// The known fields; all others are Other.
const (
	Other FieldID = iota
	Connection
	ContentLength
	Cookie
	Date
	Expect
	Forwarded
	Host
	HTTP2Settings
	KeepAlive
	MaxForwards
	ProxyConnection
	TE
	Trailer
	TransferEncoding
	Upgrade
	Via
	XForwardedFor
	XForwardedHost
	XForwardedPort
	XForwardedPrefix
	XForwardedProto
	XForwardedScheme
	XForwardedSSL
	XOutriderExplain
	XOutriderVia
	XRealIP
	XRequestID
	// Alias is a field with underscores such as X_Forwarded_For. CGI and WSGI gateways
	// pass it to the application in the same variable as the field that the proxy sets.
	Alias
	XOutriderHandedBack
)

// Identify returns the id of a field by its name, in any case.
func Identify(name []byte) FieldID { return fieldID(name) }

// fieldID compares the length of the name first, which rules out most names at once.
func fieldID(name []byte) FieldID {
	switch len(name) {
	case 2:
		return known(name, "te", TE)
	case 3:
		return known(name, "via", Via)
	case 4:
		if name[0]|0x20 == 'h' {
			return known(name, "host", Host)
		}
		return known(name, "date", Date)
	case 6:
		if name[0]|0x20 == 'c' {
			return known(name, "cookie", Cookie)
		}
		return known(name, "expect", Expect)
	case 7:
		if name[0]|0x20 == 't' {
			return known(name, "trailer", Trailer)
		}
		return known(name, "upgrade", Upgrade)
	case 9:
		if name[0]|0x20 == 'x' {
			return orAlias(name, "x-real-ip", XRealIP)
		}
		return known(name, "forwarded", Forwarded)
	case 10:
		if name[0]|0x20 == 'c' {
			return known(name, "connection", Connection)
		}
		return known(name, "keep-alive", KeepAlive)
	case 12:
		if name[0]|0x20 == 'm' {
			return known(name, "max-forwards", MaxForwards)
		}
		return orAlias(name, "x-request-id", XRequestID)
	case 14:
		if name[0]|0x20 == 'c' {
			return known(name, "content-length", ContentLength)
		}
		if name[0]|0x20 == 'x' {
			return orAlias(name, "x-outrider-via", XOutriderVia)
		}
		return known(name, "http2-settings", HTTP2Settings)
	case 15:
		if name[12]|0x20 == 's' {
			return orAlias(name, "x-forwarded-ssl", XForwardedSSL)
		}
		return orAlias(name, "x-forwarded-for", XForwardedFor)
	case 16:
		if name[0]|0x20 == 'x' {
			if name[12]|0x20 == 'p' {
				return orAlias(name, "x-forwarded-port", XForwardedPort)
			}
			return orAlias(name, "x-forwarded-host", XForwardedHost)
		}
		return known(name, "proxy-connection", ProxyConnection)
	case 17:
		if name[0]|0x20 == 't' {
			return known(name, "transfer-encoding", TransferEncoding)
		}
		return orAlias(name, "x-forwarded-proto", XForwardedProto)
	case 18:
		switch name[12] | 0x20 {
		case 'p':
			return orAlias(name, "x-forwarded-prefix", XForwardedPrefix)
		case 's':
			return orAlias(name, "x-forwarded-scheme", XForwardedScheme)
		}
		return orAlias(name, "x-outrider-explain", XOutriderExplain)
	case 22:
		return known(name, "x-outrider-handed-back", XOutriderHandedBack)
	}
	return Other
}

func known(name []byte, lower string, id FieldID) FieldID {
	if EqualFold(name, lower) {
		return id
	}
	return Other
}

// orAlias is known for a field that a client may write with underscores to get it past the
// proxy.
func orAlias(name []byte, lower string, id FieldID) FieldID {
	if id := known(name, lower, id); id != Other {
		return id
	}
	return aliased(name, lower)
}

func aliased(name []byte, lower string) FieldID {
	other := false
	for i, c := range name {
		switch {
		case c == '_' && lower[i] == '-':
			other = true
		case c != lower[i] && c|0x20 != lower[i]:
			return Other
		}
	}
	if !other {
		return Other
	}
	return Alias
}

// scanField reads the field line at buf[at:] in one pass. next is where the next line
// begins, or 0 if the line is incomplete. A field without a name is the empty line that
// ends the section.
func scanField(buf []byte, at int) (f Field, next int, err error) {
	colon := classEnd(buf, at, isTchar)
	if colon == len(buf) {
		return Field{}, 0, nil
	}
	if buf[colon] != ':' || colon == at {
		return scanNameless(buf, at, colon)
	}
	from := colon + 1
	for from < len(buf) && isBlank(buf[from]) {
		from++
	}
	end := valueEnd(buf, from)
	if next, err = lineEnd(buf, end, ErrFieldValue); next == 0 {
		return Field{}, 0, err
	}
	for end > from && isBlank(buf[end-1]) {
		end--
	}
	return Field{span(at, colon), span(from, end), fieldID(buf[at:colon])}, next, nil
}

// scanNameless reads a line without a valid name: at stop there is no colon, or nothing
// before the colon.
func scanNameless(buf []byte, at, stop int) (Field, int, error) {
	if stop > at {
		if buf[stop] == '\n' {
			return Field{}, 0, ErrBareLF
		}
		return Field{}, 0, ErrFieldName
	}
	if isBlank(buf[at]) {
		return Field{}, 0, ErrFold
	}
	next, err := lineEnd(buf, at, ErrFieldName)
	return Field{}, next, err
}

// lineEnd reads the CRLF at buf[at:]. It returns the position after it, or 0 if more bytes
// are needed. If another byte is there, it returns other.
func lineEnd(buf []byte, at int, other error) (int, error) {
	switch {
	case at == len(buf):
		return 0, nil
	case buf[at] == '\n':
		return 0, ErrBareLF
	case buf[at] != '\r':
		return 0, other
	case at+1 == len(buf):
		return 0, nil
	case buf[at+1] != '\n':
		return 0, ErrBareCR
	}
	return at + 2, nil
}

// HopByHop reports whether a field belongs to a single connection or frames the message,
// so that only the sender of the message may set it (RFC 9110, 7.6.1). The name may be in
// any case.
func HopByHop(name string) bool {
	switch fieldID([]byte(name)) {
	case Connection, ContentLength, Expect, HTTP2Settings, KeepAlive, ProxyConnection, TE, Trailer,
		TransferEncoding, Upgrade:
		return true
	}
	return len(name) >= 6 && EqualFold([]byte(name[:6]), "proxy-")
}

// DropsResponseField reports whether a proxy drops a field of a response, or writes it anew. nominated says that
// the Connection field names it.
func DropsResponseField(id FieldID, nominated bool) bool {
	switch id {
	case Connection, ContentLength, HTTP2Settings, KeepAlive, ProxyConnection,
		TE, Trailer, TransferEncoding, Upgrade, XOutriderHandedBack:
		return true
	case Date:
		return false
	}
	return nominated
}

// AllowedInTrailer reports whether a field may be sent in a trailer section. Fields for
// framing, routing, authentication and content processing may not (RFC 9110, 6.5.1).
func AllowedInTrailer(name []byte) bool {
	if fieldID(name) != Other || len(name) == 0 {
		return false
	}
	for _, forbidden := range [...]string{
		"age", "authorization", "cache-control", "content-encoding", "content-range", "content-type",
		"expires", "location", "pragma", "proxy-authenticate",
		"proxy-authorization", "range", "retry-after", "set-cookie", "vary", "warning", "www-authenticate",
		"if-match", "if-none-match", "if-modified-since", "if-unmodified-since", "if-range",
	} {
		if EqualFold(name, forbidden) {
			return false
		}
	}
	return true
}
