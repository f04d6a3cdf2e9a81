package proxy

import (
	"bytes"
	"iter"
	"net/netip"
	"slices"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/wire/http1"
)

// Forwarded says how a listener treats the forwarding fields of requests: Forwarded,
// X-Real-IP, and X-Forwarded-For, -Proto, -Host, -Port, -Prefix, -Scheme and -Ssl.
type Forwarded uint8

// Values of Forwarded.
const (
	Append  Forwarded = iota // keep and extend those of trusted clients, replace others
	Replace                  // replace those of all clients
	Off                      // forward them unchanged, add none
)

// trustsForwarded reports whether the client's forwarding fields are kept.
func (r *Request) trustsForwarded() bool {
	switch r.listener.Forwarded {
	case Off:
		return true
	case Replace:
		return false
	}
	return r.trusted
}

// appendForwarded appends the forwarding fields that describe the client, except for those
// that a trusted client has sent and appendFields has copied.
func (x *routed) appendForwarded(dst []byte) []byte {
	if x.client.peer != nil {
		return x.appendPeer(dst)
	}
	if x.listener.Forwarded == Off {
		return dst
	}
	edits, trusted := x.decision.RequestHeaders, x.trustsForwarded()
	if !trusted {
		x.warnOfForwarded()
	}
	received := func(id http1.FieldID) bool {
		if !trusted {
			return false
		}
		_, found := x.req.Lookup(x.head, id)
		return found
	}
	var visitor netip.Addr
	if !edited(edits, "X-Forwarded-For") {
		if visitor = x.soleVisitor(); visitor.IsValid() {
			dst = append(visitor.AppendTo(append(dst, "X-Forwarded-For: "...)), "\r\n"...)
		} else {
			dst = x.appendForwardedFor(dst, trusted)
		}
	}
	if received(http1.Forwarded) && !x.nominated("Forwarded") && !edited(edits, "Forwarded") {
		dst = x.appendForwardedNodes(dst, visitor)
	}
	if !received(http1.XForwardedProto) && !edited(edits, "X-Forwarded-Proto") {
		dst = append(append(dst, "X-Forwarded-Proto: "...), x.Scheme()...)
		dst = append(dst, "\r\n"...)
	}
	if authority := x.req.Authority.Of(x.head); len(authority) > 0 && !x.replacesHost() &&
		!received(http1.XForwardedHost) && !edited(edits, "X-Forwarded-Host") {
		dst = append(append(dst, "X-Forwarded-Host: "...), authority...)
		dst = append(dst, "\r\n"...)
	}
	return dst
}

// appendForwardedFor appends X-Forwarded-For with the client's address after those that a trusted
// client has sent. A client without an address adds nothing.
func (x *routed) appendForwardedFor(dst []byte, trusted bool) []byte {
	start := len(dst)
	dst = append(dst, "X-Forwarded-For: "...)
	first := len(dst)
	if trusted {
		dst = x.appendValues(dst, http1.XForwardedFor, listSeparator)
	}
	switch {
	case x.client.hasAddress():
		dst = append(dst, x.client.ip...)
	case len(dst) == first:
		return dst[:start]
	default:
		dst = dst[:len(dst)-len(listSeparator)]
	}
	return append(dst, "\r\n"...)
}

// appendForwardedNodes appends the Forwarded field of a trusted client, with a node for the client
// unless it has no address. With a valid visitor, it keeps only that visitor's element.
func (x *routed) appendForwardedNodes(dst []byte, visitor netip.Addr) []byte {
	if visitor.IsValid() {
		return x.appendVisitorElement(dst, visitor)
	}
	start := len(dst)
	dst = append(dst, "Forwarded: "...)
	first := len(dst)
	dst = x.appendValues(dst, http1.Forwarded, listSeparator)
	switch {
	case x.client.hasAddress():
		dst = appendNode(dst, x.client.addr)
	case len(dst) == first:
		return dst[:start]
	default:
		dst = dst[:len(dst)-len(listSeparator)]
	}
	return append(dst, "\r\n"...)
}

const listSeparator = ", "

// appendValues appends the non-empty values of a request field, each followed by the
// separator.
func (r *Request) appendValues(dst []byte, id http1.FieldID, separator string) []byte {
	for _, f := range r.req.Fields {
		if f.ID == id && f.Value.Len() > 0 {
			dst = append(append(dst, f.Value.Of(r.head)...), separator...)
		}
	}
	return dst
}

// appendNode appends the element of a Forwarded field for a client (RFC 7239, 6).
func appendNode(dst []byte, addr netip.Addr) []byte {
	if addr.Is4() {
		return addr.AppendTo(append(dst, "for="...))
	}
	return append(addr.AppendTo(append(dst, `for="[`...)), `]"`...)
}

// forwardedScheme returns the scheme with which the first proxy was contacted, by the
// forwarding fields of a trusted client; empty if they do not tell.
func (r *Request) forwardedScheme() string {
	if proto, found := r.req.Lookup(r.head, http1.XForwardedProto); found {
		return schemeOf(firstOf(proto))
	}
	if scheme, found := r.req.Lookup(r.head, http1.XForwardedScheme); found {
		return schemeOf(firstOf(scheme))
	}
	if ssl, found := r.req.Lookup(r.head, http1.XForwardedSSL); found && http1.EqualFold(ssl, "on") {
		return "https"
	}
	if elements, found := r.req.Lookup(r.head, http1.Forwarded); found {
		return schemeOf(protoOf(firstOf(elements)))
	}
	return ""
}

func schemeOf(name []byte) string {
	switch {
	case len(name) == 0:
		return ""
	case http1.EqualFold(name, "https"), http1.EqualFold(name, "wss"):
		return "https"
	}
	return "http"
}

// firstOf returns the first element of a list; nil if it is empty.
func firstOf(list []byte) []byte {
	for element := range http1.Tokens(list) {
		return element
	}
	return nil
}

// protoOf returns the proto parameter of an element of a Forwarded field (RFC 7239, 5.4).
func protoOf(element []byte) []byte {
	for pair := range bytes.SplitSeq(element, []byte{';'}) {
		name, value, _ := bytes.Cut(bytes.TrimSpace(pair), []byte{'='})
		if http1.EqualFold(name, "proto") {
			return unquoted(value)
		}
	}
	return nil
}

// FromUnlistedProxy reports whether the client seems to be a proxy that is not trusted: it sends X-Forwarded-For from
// an address that the internet does not route. The app, whose calls may pass that field on, is none.
func (r *Request) FromUnlistedProxy() bool {
	if l := r.listener; r.trusted || l.FromApp || l.Call || l.Outbound != nil {
		return false
	}
	_, forwards := r.req.Lookup(r.head, http1.XForwardedFor)
	return forwards && (!r.client.hasAddress() || isInternal(r.client.addr))
}

// isInternal reports whether an address is loopback, link-local, private or shared (RFC 6598).
func isInternal(addr netip.Addr) bool {
	addr = addr.Unmap()
	return addr.IsLoopback() || addr.IsLinkLocalUnicast() || addr.IsPrivate() || netip.MustParsePrefix("100.64.0.0/10").Contains(addr)
}

// warnOfForwarded logs once per listener that the proxy ignores the forwarding fields of a
// client, if the operator may have expected otherwise: apps behind it build wrong URLs then.
// Fields that nearly every proxy sends do not count.
func (r *Request) warnOfForwarded() {
	if r.client.listener.warnedOfForwarded.Load() == r.settings {
		return
	}
	for _, f := range r.req.Fields {
		switch f.ID {
		case http1.XForwardedPort, http1.XForwardedPrefix, http1.XForwardedScheme, http1.XForwardedSSL, http1.XRealIP:
		case http1.XForwardedProto:
			if r.listener.Forwarded == Replace || r.client.tls != nil || !http1.EqualFold(f.Value.Of(r.head), "https") {
				continue
			}
		default:
			continue
		}
		if r.client.listener.warnedOfForwarded.Swap(r.settings) != r.settings {
			r.logIgnored(string(f.Name.Of(r.head)))
		}
		return
	}
}

func (r *Request) logIgnored(header string) {
	log := r.server.options.Log.WithFields(logrus.Fields{"client": r.client.ip, "listener": r.listener.Name, "header": header})
	if r.listener.Forwarded == Replace {
		log.Warn("a client's forwarding header is ignored, because the listener has `forwarded: replace`; `append` keeps those of trusted_proxies")
		return
	}
	log.Warn("a client's forwarding header is ignored, because its address is not in trusted_proxies; add it there if it is your proxy")
}

// soleVisitor returns the address to which the forwarding fields of a trusted client are cut; it is invalid if
// they stay whole. An app that sees the visitor as its peer, and trusts that address, would take the
// last other one for the visitor.
func (x *routed) soleVisitor() (visitor netip.Addr) {
	if !x.traits.seesVisitor {
		return visitor
	}
	if ip := x.IP(); ip != x.client.ip {
		visitor, _ = parseHop(ip)
	}
	return visitor
}

// appendVisitorElement appends a Forwarded field with the last element that is for the visitor, if there is one.
func (r *Request) appendVisitorElement(dst []byte, visitor netip.Addr) []byte {
	for _, f := range slices.Backward(r.req.Fields) {
		if f.ID != http1.Forwarded {
			continue
		}
		if element := lastElementFor(f.Value.Of(r.head), visitor); element != nil {
			return append(append(append(dst, "Forwarded: "...), element...), "\r\n"...)
		}
	}
	return dst
}

// lastElementFor returns the last element of a Forwarded value that is for the visitor; nil if there is none.
// It spells the address as X-Forwarded-For does, because Symfony compares the two as text.
func lastElementFor(list []byte, visitor netip.Addr) []byte {
	for _, element := range splitBackward(list, ',') {
		start, end, node := forParameter(element)
		if addr, ok := parseHop(string(node)); !ok || addr != visitor {
			continue
		}
		if text := visitor.String(); !bytes.HasPrefix(node, []byte(text)) && !bytes.HasPrefix(node, []byte("["+text+"]")) {
			element = slices.Concat(element[:start], appendNode(nil, visitor), element[end:])
		}
		return bytes.TrimSpace(element)
	}
	return nil
}

// forParameter returns the position of an element's parameter "for", and its value. That is nil unless the
// element has exactly one (RFC 7239, 4).
func forParameter(element []byte) (start, end int, node []byte) {
	for at, pair := range splitBackward(element, ';') {
		name, value, _ := bytes.Cut(pair, []byte{'='})
		if !http1.EqualFold(bytes.TrimSpace(name), "for") {
			continue
		}
		if end > 0 {
			return 0, 0, nil
		}
		start, end, node = at, at+len(pair), unquoted(bytes.TrimSpace(value))
	}
	return start, end, node
}

// splitBackward yields the offset and text of the parts between separators outside quotes, except a part with an
// unmatched quote. It begins at the end, so that what a visitor has sent cannot hide what proxies have appended.
func splitBackward(text []byte, separator byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		end, quoted := len(text), false
		for i, c := range slices.Backward(text) {
			switch {
			case c == '"':
				quoted = !quoted || i > 0 && text[i-1] == '\\'
			case c == separator && !quoted:
				if !yield(i+1, text[i+1:end]) {
					return
				}
				end = i
			}
		}
		if !quoted {
			yield(0, text[:end])
		}
	}
}
