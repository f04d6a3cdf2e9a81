package http1

import "bytes"

// StartLenient begins the body of a response. It accepts what servers send and common
// clients accept: padded chunk sizes, lines that end with LF, and malformed trailer fields,
// which it drops.
func (b *Body) StartLenient(f Framing) {
	b.Start(f)
	b.lenient, b.Deviations = true, 0
}

// lenientLine reads a line that the strict parser has refused with err.
func (b *Body) lenientLine(buf []byte, err error) (int, error) {
	switch {
	case b.state == atSize:
		return b.lenientSizeLine(buf)
	case b.state == atTrailer:
		return b.lenientTrailer(buf)
	case b.state == atDataEnd && buf[0] == '\n':
		b.Deviations |= chunkLines
		b.state = atSize
		return 1, nil
	}
	return 0, err
}

// lenientSizeLine reads a chunk size that sizeLine has refused. What follows a blank is
// ignored like an extension.
func (b *Body) lenientSizeLine(buf []byte) (int, error) {
	buf = buf[:min(len(buf), MaxPending)]
	start := blankEnd(buf, 0)
	for start < len(buf)-1 && buf[start] == '0' && classes[buf[start+1]]&isHex != 0 {
		start++
	}
	end := classEnd(buf, start, isHex)
	if end-start > maxSizeDigits || end < len(buf) && (end == start || !endsSize(buf[end:])) {
		return 0, ErrChunkSize
	}
	lf := bytes.IndexByte(buf, '\n')
	switch {
	case lf < 0 && len(buf) == MaxPending:
		return 0, ErrChunkExtension
	case lf < 0:
		return 0, nil
	}
	size := int64(0)
	for _, c := range buf[start:end] {
		size = size<<4 | int64(unhex(c))
	}
	b.beginChunk(lf-1, size)
	b.Deviations |= chunkLines
	return lf + 1, nil
}

// endsSize reports whether a chunk size may be followed by rest.
func endsSize(rest []byte) bool {
	return isBlank(rest[0]) || rest[0] == ';' || rest[0] == '\n' || rest[0] == '\r' && (len(rest) == 1 || rest[1] == '\n')
}

func blankEnd(b []byte, i int) int {
	for i < len(b) && isBlank(b[i]) {
		i++
	}
	return i
}

// lenientTrailer continues a trailer section in which trailer has found a fault.
func (b *Body) lenientTrailer(buf []byte) (int, error) {
	buf = buf[:min(len(buf), b.trailerLimit)]
	for {
		at := b.lines.at
		lf := bytes.IndexByte(buf[at:], '\n')
		if lf < 0 {
			return 0, b.lines.stop(buf, b.trailerLimit, nil, ErrTrailerTooLong)
		}
		b.lines.at = at + lf + 1
		line := bytes.TrimRight(buf[at:at+lf], "\r")
		if len(line) != lf-1 {
			b.Deviations |= lineEnds
		}
		if len(line) == 0 {
			b.state = ended
			return b.lines.at, nil
		}
		b.lenientTrailerField(buf, at, at+len(line))
	}
}

// lenientTrailerField keeps the field in buf[at:end] if it is valid. A folded field is
// dropped as a whole.
func (b *Body) lenientTrailerField(buf []byte, at, end int) {
	line := buf[at:end]
	colon := bytes.IndexByte(line, ':')
	switch {
	case isBlank(line[0]):
		b.Deviations |= folds
		b.Trailer = b.Trailer[:max(0, len(b.Trailer)-1)]
	case colon < 0 || !IsToken(line[:colon]):
		b.Deviations |= fieldNames
	case !IsValue(line[colon+1:]):
		b.Deviations |= fieldValues
	default:
		value := trim(line[colon+1:])
		start := at + colon + 1 + blankEnd(line[colon+1:], 0)
		b.Trailer = append(b.Trailer, Field{span(at, at+colon), span(start, start+len(value)), fieldID(line[:colon])})
	}
}
