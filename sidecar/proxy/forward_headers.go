package proxy

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"

	"outrider/sidecar/internal/wire/http1"
)

// appendRequestHead appends the head that the backend gets: the client's end-to-end
// fields, the edits of the router, and our own Host, forwarding and framing fields.
func (x *routed) appendRequestHead(dst []byte) []byte {
	if x.isTransparent() {
		dst = x.appendTransparentHead(dst)
	} else {
		dst = x.appendProxiedHead(dst)
	}
	dst = appendEdits(dst, x.decision.RequestHeaders)
	framing := x.requestFraming()
	if framing.Kind == http1.Chunked {
		dst = appendTrailerField(dst, &x.req.Head, x.head)
	}
	dst = http1.AppendFraming(dst, framing)
	return append(x.appendRequestConnection(dst), "\r\n"...)
}

// appendProxiedHead appends the request line, the client's fields, and those that describe this hop.
func (x *routed) appendProxiedHead(dst []byte) []byte {
	edits := x.decision.RequestHeaders
	dst = append(dst, x.req.Method.Of(x.head)...)
	dst = append(dst, ' ')
	dst = x.appendTarget(dst)
	dst = append(dst, " HTTP/1.1\r\nHost: "...)
	dst = x.appendHost(dst)
	dst = append(dst, "\r\n"...)
	dst = x.appendFields(dst, &x.req.Head, x.head, edits, x.dropsRequestField)
	dst = x.appendForwarded(dst)
	dst = x.appendCookies(dst)
	dst = x.appendMaxForwards(dst)
	dst = x.appendVia(dst)
	if !edited(edits, "X-Request-Id") {
		dst = append(dst, "X-Request-Id: "...)
		dst = append(dst, x.requestID()...)
		dst = append(dst, "\r\n"...)
	}
	return dst
}

// requestFraming returns the framing of the request for the backend. HTTP/2 needs no length
// for an empty body, but many servers of HTTP/1.1 refuse a POST without one (RFC 9110, 8.6).
func (r *Request) requestFraming() http1.Framing {
	f := r.req.Body()
	if f.Kind == http1.None && (r.client.stream != nil || r.client.inMemory) {
		switch string(r.req.Method.Of(r.head)) {
		case http.MethodPost, http.MethodPut, http.MethodPatch:
			f.Declared = true
		}
	}
	return f
}

// appendVia appends our name, by which we recognise a loop, to X-Outrider-Via. All names go
// on one line, because an app that copies its headers into a map would lose the others. The standard
// Via field (RFC 9110, 7.6.3) is optional, since nginx, IIS and others do not compress
// responses to requests that have one.
func (r *Request) appendVia(dst []byte) []byte {
	dst = append(dst, "X-Outrider-Via: "...)
	for _, f := range r.req.Fields {
		if f.ID == http1.XOutriderVia && len(f.Value.Of(r.head)) > 0 {
			dst = append(append(dst, f.Value.Of(r.head)...), ", "...)
		}
	}
	dst = append(append(dst, r.settings.Name...), "\r\n"...)
	if !r.settings.Via {
		return dst
	}
	if r.client.stream != nil {
		dst = append(dst, "Via: 2"...)
	} else {
		dst = append(dst, "Via: 1."...)
		dst = strconv.AppendInt(dst, int64(r.req.Minor), 10)
	}
	dst = append(dst, ' ')
	dst = append(dst, r.settings.Name...)
	return append(dst, "\r\n"...)
}

// appendCookies appends one Cookie field in place of several, which servers of HTTP/1.1 do
// not expect (RFC 9113, 8.2.3).
func (x *routed) appendCookies(dst []byte) []byte {
	if x.req.Cookies < 2 || edited(x.decision.RequestHeaders, "Cookie") || x.nominated("Cookie") {
		return dst
	}
	start := len(dst)
	dst = append(dst, "Cookie: "...)
	dst = x.appendValues(dst, http1.Cookie, "; ")
	if len(dst) == start+len("Cookie: ") {
		return dst[:start]
	}
	return append(dst[:len(dst)-len("; ")], "\r\n"...)
}

// appendTarget appends path and query, as received or as set by the router.
func (x *routed) appendTarget(dst []byte) []byte {
	path, query, replacesQuery := strings.Cut(x.decision.Path, "?")
	if path == "" {
		dst = append(dst, x.path()...)
	} else {
		dst = append(dst, path...)
	}
	if query != "" {
		dst = append(dst, '?')
		dst = append(dst, query...)
	} else if x.req.HasQuery && !replacesQuery {
		dst = append(dst, '?')
		dst = append(dst, x.req.Query.Of(x.head)...)
	}
	return dst
}

// appendHost appends the value of the Host field: the router's, the cluster's or the
// client's, in this order.
func (x *routed) appendHost(dst []byte) []byte {
	switch authority := x.req.Authority.Of(x.head); {
	case edited(x.decision.RequestHeaders, "Host"):
		return append(dst, editedValue(x.decision.RequestHeaders, "Host")...)
	case x.policy.Host != "" && !x.namesDestination(x.policy.Host):
		return append(dst, x.policy.Host...)
	case len(authority) > 0:
		return append(dst, authority...)
	}
	return x.appendLocalHost(dst)
}

// appendLocalHost appends the Host for a request of HTTP/1.0 that has none: the address that the client connected to.
func (r *Request) appendLocalHost(dst []byte) []byte {
	if r.client.listener.isUnix {
		return append(dst, "localhost"...)
	}
	return r.conn.Local().AppendTo(dst)
}

// replacesHost reports whether the backend gets another Host than the client has sent.
// X-Forwarded-Host would undo that: Django and Rails use it instead of Host, and refuse
// names that they do not know.
func (x *routed) replacesHost() bool {
	return x.policy.Host != "" || edited(x.decision.RequestHeaders, "Host")
}

// fieldFilter reports whether a field of a received head is dropped. nominated means
// that a Connection field lists it (RFC 9110, 7.6.1).
type fieldFilter func(id http1.FieldID, nominated bool) bool

// appendFields appends the received fields that are neither dropped nor edited,
// unchanged and in their order. Adjacent lines are copied at once.
func (r *Request) appendFields(dst []byte, h *http1.Head, buf []byte, edits []HeaderEdit, drops fieldFilter) []byte {
	from, to := 0, 0
	for i, f := range h.Fields {
		line := h.Line(buf, i)
		start := int(f.Name.Start)
		special := f.ID != http1.Other || h.Nominates
		if special && drops(f.ID, h.Nominates && h.Nominated(buf, f.Name.Of(buf))) || edits != nil && replaced(edits, f.Name.Of(buf)) {
			dst = append(dst, buf[from:to]...)
			from, to = 0, 0
			continue
		}
		if from == to {
			from = start
		}
		to = start + len(line)
	}
	return append(dst, buf[from:to]...)
}

// nominated reports whether a Connection field of the request lists the name, so that the
// field is meant for us alone.
func (r *Request) nominated(name string) bool {
	return r.req.Nominates && r.req.Nominated(r.head, []byte(name))
}

// dropsRequestField reports whether a field of the request is dropped or written anew.
// A client cannot use Connection to remove fields that we write or depend on.
func (r *Request) dropsRequestField(id http1.FieldID, nominated bool) bool {
	switch id {
	case http1.Other, http1.Date:
		return nominated
	case http1.Cookie:
		return nominated || r.req.Cookies > 1
	case http1.MaxForwards:
		return nominated || r.hops.counted
	case http1.Via:
		return false
	case http1.Expect:
		return !r.req.ExpectContinue
	case http1.XForwardedHost, http1.XForwardedPort, http1.XForwardedPrefix, http1.XForwardedProto,
		http1.XForwardedScheme, http1.XForwardedSSL, http1.XRealIP:
		return !r.trustsForwarded()
	case http1.Forwarded:
		return nominated || r.listener.Forwarded != Off
	case http1.XForwardedFor:
		return r.listener.Forwarded != Off
	}
	return true
}

// appendRequestConnection appends the hop-by-hop fields of the upstream connection: TE,
// Upgrade, HTTP2-Settings and Connection.
func (x *routed) appendRequestConnection(dst []byte) []byte {
	trailers := x.acceptsTrailers()
	if trailers {
		dst = append(dst, "TE: trailers\r\n"...)
	}
	switch {
	case len(x.upgrade) > 0:
		dst = append(dst, "Connection: Upgrade"...)
		if trailers {
			dst = append(dst, ", TE"...)
		}
		if settings := x.http2Settings(); settings != nil {
			dst = append(dst, ", HTTP2-Settings\r\nHTTP2-Settings: "...)
			dst = append(dst, settings...)
		}
		dst = append(dst, "\r\nUpgrade: "...)
		dst = append(dst, x.upgrade...)
		dst = append(dst, "\r\n"...)
	case trailers && x.asksToClose():
		dst = append(dst, "Connection: close, TE\r\n"...)
	case x.asksToClose():
		dst = append(dst, "Connection: close\r\n"...)
	case trailers:
		dst = append(dst, "Connection: TE\r\n"...)
	}
	return dst
}

// appendResponseHead appends the head that the client gets, for a body with the given
// framing. Connection and the empty line are missing.
func (x *forwarding) appendResponseHead(dst []byte, f http1.Framing) []byte {
	buf := x.responseHead()
	dst = x.appendStatusLine(dst, x.resp.Status, x.resp.Reason.Of(buf))
	edits, start := x.decision.ResponseHeaders, len(dst)
	final := !x.resp.Interim() || x.resp.Status == http.StatusSwitchingProtocols
	if !final { // the edits belong to the final response
		edits = nil
	}
	dst = x.appendFields(dst, &x.resp.Head, buf, edits, http1.DropsResponseField)
	if _, dated := x.resp.Lookup(buf, http1.Date); !dated && !x.resp.Interim() && !edited(edits, "Date") {
		dst = x.server.appendDate(dst)
	}
	dst = appendEdits(dst, edits)
	if final {
		dst = x.editFields(dst, start, x.resp.Status)
		dst = x.appendDebugHeaders(x.limitCaching(dst, start), start, x.resp.Status)
	}
	if f.Kind == http1.Chunked {
		dst = appendTrailerField(dst, &x.resp.Head, buf)
	}
	return http1.AppendFraming(dst, f)
}

// appendStatusLine appends the status line in the client's version of HTTP.
func (r *Request) appendStatusLine(dst []byte, status int, reason []byte) []byte {
	at := len(dst)
	dst = http1.AppendStatusLine(dst, status, reason)
	if r.req.Minor == 0 {
		dst[at+len("HTTP/1.")] = '0'
	}
	return dst
}

// appendDate appends a Date field with the current time.
func (s *Server) appendDate(dst []byte) []byte {
	dst = append(dst, "Date: "...)
	dst = append(dst, *s.date.Load()...)
	return append(dst, "\r\n"...)
}

// appendConnection appends a Connection field if the client's version of HTTP assumes
// the opposite of keepAlive.
func (r *Request) appendConnection(dst []byte, stays bool) []byte {
	switch {
	case r.client != nil && r.client.stream != nil: // HTTP/2 has no such field
		return dst
	case !stays:
		return append(dst, "Connection: close\r\n"...)
	case r.req.Minor == 0:
		return append(dst, "Connection: keep-alive\r\n"...)
	}
	return dst
}

// authenticatesConnection reports whether the field with this name, in lower case, uses a
// scheme that authenticates the connection.
func authenticatesConnection(h *http1.Head, buf []byte, name string) bool {
	for _, f := range h.Fields {
		if f.Name.Len() == len(name) && http1.EqualFold(f.Name.Of(buf), name) && hasConnectionScheme(f.Value.Of(buf)) {
			return true
		}
	}
	return false
}

// hasConnectionScheme looks for NTLM and Negotiate in a list of credentials or challenges
// (RFC 9110, 11.6.1), whose quoted strings may contain commas.
func hasConnectionScheme(value []byte) bool {
	if bytes.IndexByte(value, ',') < 0 { // spares a long token the loop
		return isConnectionScheme(value)
	}
	quoted, start := false, 0
	for i := 0; i <= len(value); i++ {
		switch {
		case i < len(value) && quoted && value[i] == '\\':
			i++
		case i < len(value) && value[i] == '"':
			quoted = !quoted
		case i >= len(value) || !quoted && value[i] == ',':
			if isConnectionScheme(value[start:min(i, len(value))]) {
				return true
			}
			start = i + 1
		}
	}
	return false
}

func isConnectionScheme(credentials []byte) bool {
	scheme, _, _ := bytes.Cut(bytes.TrimSpace(credentials), []byte(" "))
	return http1.EqualFold(scheme, "ntlm") || http1.EqualFold(scheme, "negotiate")
}

// edited reports whether the edits set or remove a field.
func edited(edits []HeaderEdit, name string) bool {
	for i := range edits {
		if strings.EqualFold(edits[i].Name, name) {
			return true
		}
	}
	return false
}

// appendEdits appends the fields that the edits set, except Host, which appendHost has
// written.
func appendEdits(dst []byte, edits []HeaderEdit) []byte {
	for i := range edits {
		if strings.EqualFold(edits[i].Name, "Host") {
			continue
		}
		for _, value := range edits[i].Values {
			dst = append(dst, edits[i].Name...)
			dst = append(dst, ": "...)
			dst = append(dst, value...)
			dst = append(dst, "\r\n"...)
		}
	}
	return dst
}

// appendTrailerField appends a Trailer field with the names that appendAnnounced
// returns, if there are any.
func appendTrailerField(dst []byte, h *http1.Head, buf []byte) []byte {
	const name = "Trailer: "
	before := len(dst)
	dst = appendAnnounced(append(dst, name...), h, buf)
	if len(dst) == before+len(name) {
		return dst[:before]
	}
	return append(dst[:len(dst)-1], "\r\n"...) // overwrites the last comma
}

// appendAnnounced appends the names that the Trailer fields of a head announce, each
// followed by a comma. It leaves out names that must not be in a trailer section and
// those that a Connection field lists (RFC 9110, 7.6.1).
func appendAnnounced(dst []byte, h *http1.Head, buf []byte) []byte {
	for _, f := range h.Fields {
		if f.ID != http1.Trailer {
			continue
		}
		for name := range http1.Tokens(f.Value.Of(buf)) {
			if http1.AllowedInTrailer(name) && (!h.Nominates || !h.Nominated(buf, name)) {
				dst = append(append(dst, name...), ',')
			}
		}
	}
	return dst
}
