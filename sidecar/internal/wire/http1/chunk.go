package http1

// MaxPending is the most bytes that Body.Next needs at once. A buffer of that size is
// always large enough.
const MaxPending = maxTrailer

// Limits on what a chunked body may add to its data.
const (
	maxSizeDigits = 15  // 60 bits
	maxSizeLine   = 256 // in requests; in responses it is MaxPending
	maxOverhead   = 16 << 10
	maxTrailer    = 16 << 10
	maxTrailers   = 64 // in requests
)

// sizeLine reads `1*HEXDIG [BWS ";" extension] CRLF` (RFC 9112, 7.1). Extensions are
// dropped: they are for the next hop only. Blanks are accepted before an extension, as
// 7.1.1 demands, and nowhere else: after a plain size, some recipients take them for a
// part of the size.
func (b *Body) sizeLine(buf []byte) (int, error) {
	limit := maxSizeLine
	if b.lenient {
		limit = MaxPending
	}
	buf = buf[:min(len(buf), limit)]
	size, digits := int64(0), 0
	for digits < len(buf) && classes[buf[digits]]&isHex != 0 {
		size = size<<4 | int64(unhex(buf[digits]))
		digits++
	}
	switch {
	case digits > maxSizeDigits:
		return 0, ErrChunkSize
	case digits == len(buf):
		return 0, nil
	case digits == 0:
		return 0, ErrChunkSize
	}
	end := digits
	for end < len(buf) && isBlank(buf[end]) {
		end++
	}
	switch {
	case end == len(buf): // an extension may follow
	case buf[end] == ';':
		end = valueEnd(buf, end)
	case end > digits || buf[end] != '\r':
		return 0, ErrChunkSize
	}
	next, err := lineEnd(buf, end, ErrChunkExtension)
	if err != nil || next == 0 && len(buf) == limit {
		return 0, ErrChunkExtension
	}
	if next == 0 {
		return 0, nil
	}
	if !b.beginChunk(end, size) {
		return 0, ErrChunkExtension
	}
	return next, nil
}

// beginChunk starts a chunk after its size line, which has this length without the CRLF. It
// reports false if the size lines are too long for the data.
func (b *Body) beginChunk(line int, size int64) bool {
	if !b.noteOverhead(line, size) {
		return false
	}
	b.left, b.state = size, inData
	if size == 0 {
		b.state = atTrailer
	}
	return true
}

// noteOverhead adds up what the size lines cost in excess of the data, and reports whether
// the sum is acceptable. Each chunk is allowed 16 bytes, so that single bytes can be
// streamed, plus twice its data, as in Go's net/http. Backends may send as much as they like.
func (b *Body) noteOverhead(line int, size int64) bool {
	b.extra = max(0, b.extra+int64(line)+2-16-2*size)
	return b.extra <= maxOverhead || b.lenient
}

// dataEnd reads the CRLF after a chunk's data.
func (b *Body) dataEnd(buf []byte) (int, error) {
	next, err := lineEnd(buf, 0, ErrChunkEnd)
	if err != nil {
		return 0, ErrChunkEnd
	}
	if next > 0 {
		b.state = atSize
	}
	return next, nil
}

// trailer reads the whole trailer section at the start of buf, or nothing.
func (b *Body) trailer(buf []byte) (int, error) {
	buf = buf[:min(len(buf), b.trailerLimit)]
	if b.lines.stalled(buf) {
		return 0, b.lines.stop(buf, b.trailerLimit, nil, ErrTrailerTooLong)
	}
	for {
		f, next, err := scanField(buf, b.lines.at)
		switch {
		case err != nil, next == 0:
			return 0, b.lines.stop(buf, b.trailerLimit, err, ErrTrailerTooLong)
		case f.Name.Len() == 0:
			b.state = ended
			return next, nil
		case len(b.Trailer) >= maxTrailers && !b.lenient:
			return 0, ErrTrailerTooLong
		}
		b.Trailer = append(b.Trailer, f)
		b.lines.at = next
	}
}

func unhex(c byte) byte {
	if c <= '9' {
		return c - '0'
	}
	return c | 0x20 - 'a' + 10
}
