package http1

import "strconv"

// Body decodes a message body from the bytes of a connection. The zero value is a body
// that has ended.
type Body struct {
	kind  Kind
	state bodyState
	left  int64 // bytes left of the body (Length) or of the current chunk
	extra int64 // see noteOverhead
	lines lines // of the trailer section

	trailerLimit int   // bytes of the trailer section
	limit        int64 // bytes of data; 0 means no limit
	taken        int64 // bytes of data that Next has returned

	lenient bool // see StartLenient
	// Deviations holds what was accepted in a lenient body although it breaks the grammar.
	Deviations Deviations

	// Trailer holds the fields of a chunked body's trailer section once the body is done.
	// Their spans point into the last argument of Next.
	Trailer []Field
}

type bodyState uint8

const (
	ended     bodyState = iota
	inData              // data comes next
	atSize              // a chunk size line comes next
	atDataEnd           // the CRLF after a chunk's data comes next
	atTrailer           // the trailer section comes next
)

// Start begins a body with this framing.
func (b *Body) Start(f Framing) {
	*b = Body{kind: f.Kind, trailerLimit: maxTrailer, Trailer: b.Trailer[:0]}
	switch {
	case f.Kind == Chunked:
		b.state = atSize
	case f.Kind == UntilClose:
		b.state = inData
	case f.Kind == Length && f.Length > 0:
		b.state, b.left = inData, f.Length
	}
}

// AllowTrailer raises the limit for the trailer section of the body that was started, in bytes.
// Next may then need as many at once.
func (b *Body) AllowTrailer(bytes int) { b.trailerLimit = max(maxTrailer, bytes) }

// SetLimit limits the data of the body that was started, in bytes; 0 means no limit. Next returns no data
// beyond it, and a longer body is never done.
func (b *Body) SetLimit(bytes int64) { b.limit = bytes }

// CheckLimit returns an *Error if the declared length, or the chunk sizes so far, exceed the limit.
func (b *Body) CheckLimit() error {
	if b.exceedsLimit() {
		return &Error{Status: 413, Reason: "the request body is larger than " + strconv.FormatInt(b.limit, 10) + " bytes (max_body)"}
	}
	return nil
}

func (b *Body) exceedsLimit() bool { return b.limit > 0 && b.left > b.limit-b.taken }

// Done reports whether the whole body was read.
func (b *Body) Done() bool { return b.state == ended }

// Left returns how many bytes of a body with a length are still missing.
func (b *Body) Left() int64 {
	if b.kind != Length {
		return 0
	}
	return b.left
}

// Skip marks n bytes of a body with a length as read, at most Left. It is for bytes that
// were forwarded inside the kernel.
func (b *Body) Skip(n int) {
	if b.left -= int64(n); b.left == 0 {
		b.state = ended
	}
}

// Next consumes n bytes of buf; data, a part of buf, is the body data among them. If Next
// consumes nothing and the body is not done, call it again with the same bytes and more
// after them; it never needs more than MaxPending in total. Errors are *Error. Data before
// a syntax error is returned together with the error, after which the body is never done.
func (b *Body) Next(buf []byte) (data []byte, n int, err error) {
	switch {
	case b.exceedsLimit():
		return nil, 0, b.CheckLimit()
	case b.state == ended || len(buf) == 0:
		return nil, 0, nil
	case b.kind == UntilClose:
		return buf, len(buf), nil
	case b.kind == Length:
		data = b.takeData(buf)
		if b.left == 0 {
			b.state = ended
		}
		return data, len(data), nil
	}
	return b.nextChunk(buf)
}

// Close tells the body that its connection has ended. It reports whether the body is
// complete.
func (b *Body) Close() bool {
	if b.kind == UntilClose {
		b.state = ended
	}
	return b.state == ended
}

func (b *Body) takeData(buf []byte) []byte {
	data := buf[:min(int64(len(buf)), b.left)]
	b.left -= int64(len(data))
	b.taken += int64(len(data))
	return data
}

// nextChunk returns the data of at most one chunk, because the next chunk's data is
// another part of buf. It also consumes the lines before and after the data.
func (b *Body) nextChunk(buf []byte) (data []byte, n int, err error) {
	for {
		took, rest := 0, buf[n:]
		switch b.state {
		case ended:
			return data, n, nil
		case atSize:
			took, err = b.sizeLine(rest)
		case inData:
			if len(data) > 0 || b.exceedsLimit() {
				return data, n, b.CheckLimit()
			}
			data = b.takeData(rest)
			took = len(data)
			if b.left == 0 {
				b.state = atDataEnd
			}
		case atDataEnd:
			took, err = b.dataEnd(rest)
		case atTrailer:
			if n > 0 {
				// The spans of trailer fields have to start at the beginning of buf; only
				// an empty section can be consumed here.
				if len(rest) >= 2 && rest[0] == '\r' && rest[1] == '\n' {
					b.state = ended
					n += 2
				}
				return data, n, nil
			}
			took, err = b.trailer(rest)
		}
		if err != nil && b.lenient {
			took, err = b.lenientLine(rest, err)
		}
		if err != nil || took == 0 {
			return data, n, err
		}
		n += took
	}
}
