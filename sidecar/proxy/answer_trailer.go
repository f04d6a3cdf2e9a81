package proxy

import (
	"bytes"

	"outrider/sidecar/internal/wire/http1"
)

// passesTrailer reports whether a trailer field of the response is sent to the client. It needs no announcement,
// and the metadata of gRPC may have any name.
func (x *exchange) passesTrailer(name []byte) bool {
	isAllowed := http1.AllowedInTrailer(name) || x.client.stream != nil && x.isGRPC() && !http1.HopByHop(string(name))
	return isAllowed && !listContains(x.hopByHopNames, name) && !replaced(x.decision.ResponseHeaders, name) && !x.editsReplace(name)
}

// appendRequestEnd appends the last chunk of the request body, which was just read, with the trailer
// fields for the backend.
func (r *Request) appendRequestEnd(dst []byte) []byte {
	return appendLastChunk(dst, r.body.Trailer, func(name []byte) bool {
		isForged := r.settings.RemovePeer && sameField(name, peerField)
		return http1.AllowedInTrailer(name) && !isForged && (!r.req.Nominates || !r.req.Nominated(r.head, name))
	}, r.conn.Bytes())
}

// appendUnedited appends the result of appendRequestEnd without the fields that the router sets or
// removes: some backends merge trailers into the head. end may begin where dst ends.
func (x *routed) appendUnedited(dst, end []byte) []byte {
	for line := range bytes.Lines(end) {
		if name, _, _ := bytes.Cut(line, []byte(":")); !replaced(x.decision.RequestHeaders, name) {
			dst = append(dst, line...)
		}
	}
	return dst
}

// appendNominated appends the values of the Connection fields of a head, each followed
// by a comma.
func appendNominated(dst []byte, h *http1.Head, buf []byte) []byte {
	for _, f := range h.Fields {
		if f.ID == http1.Connection {
			dst = append(append(dst, f.Value.Of(buf)...), ',')
		}
	}
	return dst
}

// appendLastChunk appends the last chunk and the trailer section. Of the trailer
// fields, whose text is in buf, it appends those that passes accepts.
func appendLastChunk(dst []byte, trailer []http1.Field, passes func(name []byte) bool, buf []byte) []byte {
	dst = append(dst, "0\r\n"...)
	for _, f := range trailer {
		name := f.Name.Of(buf)
		if !passes(name) {
			continue
		}
		dst = append(dst, name...)
		dst = append(dst, ": "...)
		dst = append(dst, f.Value.Of(buf)...)
		dst = append(dst, "\r\n"...)
	}
	return append(dst, "\r\n"...)
}

// listContains reports whether a comma-separated list contains the name, in any case.
func listContains(list, name []byte) bool {
	for token := range http1.Tokens(list) {
		if http1.EqualFold(token, string(name)) {
			return true
		}
	}
	return false
}
