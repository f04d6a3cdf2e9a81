package http1

import (
	"fmt"
	"strconv"
)

// AppendField appends one field line. It validates the name and the value again, wherever
// they come from; on an error nothing is appended.
func AppendField[T ~string | ~[]byte](dst []byte, name string, value T) ([]byte, error) {
	if !IsToken(name) {
		return dst, fmt.Errorf("field name %q is not a token", name)
	}
	if !IsValue(value) {
		return dst, fmt.Errorf("value of field %s has a control character", name)
	}
	dst = append(dst, name...)
	dst = append(dst, ": "...)
	dst = append(dst, value...)
	return append(dst, "\r\n"...), nil
}

// AppendFraming appends the field that frames the body, if there is one.
func AppendFraming(dst []byte, f Framing) []byte {
	switch {
	case f.Kind == Chunked:
		return append(dst, "Transfer-Encoding: chunked\r\n"...)
	case f.Kind == Length, f.Declared:
		dst = append(dst, "Content-Length: "...)
		dst = strconv.AppendInt(dst, f.Length, 10)
		return append(dst, "\r\n"...)
	}
	return dst
}

// AppendStatusLine appends the status line of a response. The status must have three
// digits. A reason with control characters is left out, since no recipient depends on it
// (RFC 9112, 4).
func AppendStatusLine(dst []byte, status int, reason []byte) []byte {
	dst = append(dst, "HTTP/1.1 "...)
	dst = strconv.AppendInt(dst, int64(status), 10)
	dst = append(dst, ' ')
	if IsValue(reason) {
		dst = append(dst, reason...)
	}
	return append(dst, "\r\n"...)
}

// AppendBody appends a piece of body, as a chunk if the framing is chunked.
func AppendBody(dst, data []byte, kind Kind) []byte {
	if kind != Chunked {
		return append(dst, data...)
	}
	dst = AppendChunkSize(dst, len(data))
	dst = append(dst, data...)
	return append(dst, "\r\n"...)
}

// AppendChunkSize appends the line before n bytes of chunk data. 0 starts the trailer
// section: there is no empty chunk.
func AppendChunkSize(dst []byte, n int) []byte {
	dst = strconv.AppendUint(dst, uint64(n), 16)
	return append(dst, "\r\n"...)
}
