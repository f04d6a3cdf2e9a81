package input

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"net/http"
	"strings"
	"unicode/utf16"
)

// An encodedBody decodes a body with a Content-Encoding.
type encodedBody struct {
	encoding string
	most     int64 // bytes of the decoded body
}

// copyTo writes at most limit bytes of the decoded body to w.
func (b *encodedBody) copyTo(w io.Writer, body []byte, limit int64) (int64, error) {
	if b.encoding == "zstd" {
		return copyZstd(w, body, limit)
	}
	from, err := b.reader(body)
	if err != nil {
		return 0, err
	}
	return io.Copy(w, io.LimitReader(from, limit))
}

// reader returns a decoder for the encodings that need little memory.
func (b *encodedBody) reader(body []byte) (io.Reader, error) {
	from := bytes.NewReader(body)
	switch b.encoding {
	case "", "identity":
		return from, nil
	case "gzip", "x-gzip":
		return gzip.NewReader(from)
	case "deflate": // of zlib, or without its header
		if zipped, err := zlib.NewReader(from); err == nil {
			return zipped, nil
		}
		return flate.NewReader(bytes.NewReader(body)), nil
	}
	return nil, &bodyError{http.StatusUnsupportedMediaType, "its Content-Encoding is not gzip, deflate or zstd"}
}

// decodeTo writes the decoded body to w.
func (b *encodedBody) decodeTo(w io.Writer, body []byte) error {
	if b.encoding == "" {
		_, err := w.Write(body)
		return err
	}
	n, err := b.copyTo(w, body, b.most+1)
	if err == nil && n > b.most {
		err = &bodyError{http.StatusRequestEntityTooLarge, fmt.Sprintf("it is larger than %d bytes when decoded (script.body)", b.most)}
	}
	return err
}

func (b *encodedBody) decode(body []byte) ([]byte, error) {
	if b.encoding == "" {
		return body, nil
	}
	var text bytes.Buffer
	err := b.decodeTo(&text, body)
	return text.Bytes(), err
}

// A bodyStart says whether the first bytes of a body are of the format that a script reads. Further
// bytes change only startUnknown, so the result does not depend on packet boundaries.
type bodyStart uint8

const (
	startUnknown bodyStart = iota
	startMatches
	startDiffers
)

// sniffLength is the number of bytes, encoded and decoded, in which the first character is sought
// while a body arrives.
const sniffLength = 4 << 10

// sniffJSON is jsonStart for the part of an encoded body that has arrived. A body that is still
// unclear after sniffLength, or the first block of zstd, is read like JSON.
func (b *encodedBody) sniffJSON(part []byte, complete bool) bodyStart {
	length := sniffLength
	if b.encoding == "zstd" { // it decodes only whole blocks
		if length = zstdFirstBlock; len(part) < length && !complete {
			return startUnknown
		}
	}
	text := part[:min(len(part), length)]
	if b.encoding != "" {
		var decoded bytes.Buffer
		_, _ = b.copyTo(&decoded, text, sniffLength) // fails at the end of a part
		text = decoded.Bytes()
	}
	start := jsonStart(text)
	if start == startUnknown && len(part) >= length {
		return startMatches
	}
	return start
}

const byteOrderMark = "\uFEFF"

// jsonStart tells whether a text begins like a JSON object or list.
func jsonStart(text []byte) bodyStart {
	for _, mark := range []string{byteOrderMark, "\xFF\xFE", "\xFE\xFF", "\x00{"} {
		if len(text) < len(mark) && string(text) == mark[:len(text)] {
			return startUnknown
		}
	}
	switch rest := bytes.TrimLeft(toUTF8(text), " \t\r\n"); {
	case len(rest) == 0:
		return startUnknown
	case rest[0] == '{' || rest[0] == '[':
		return startMatches
	}
	return utf32Start(text)
}

// utf32Start tells whether the first two characters of a text are those of JSON in UTF-32. Python
// reads that, so it must not pass unseen: it is refused as invalid.
func utf32Start(text []byte) bodyStart {
	const first, second = " \t\r\n{[", " \t\r\n{[]}\"-0123456789tfnNI"
	for _, pattern := range []string{"\x00\x00\x001\x00\x00\x002", "1\x00\x00\x002\x00\x00\x00", "\x00\x00\xFE\xFF\x00\x00\x001", "\xFF\xFE\x00\x001\x00\x00\x00"} {
		n := 0
		for ; n < min(len(text), len(pattern)); n++ {
			allowed := pattern[n : n+1]
			switch allowed {
			case "1":
				allowed = first
			case "2":
				allowed = second
			}
			if strings.IndexByte(allowed, text[n]) < 0 {
				break
			}
		}
		switch n {
		case len(pattern):
			return startMatches
		case len(text):
			return startUnknown
		}
	}
	return startDiffers
}

// toUTF8 returns a text in UTF-8, without a byte order mark.
func toUTF8(text []byte) []byte { return bytes.TrimPrefix(fromUTF16(text), []byte(byteOrderMark)) }

// fromUTF16 converts a text in UTF-16, which some backends accept, to UTF-8.
func fromUTF16(text []byte) []byte {
	order := -1 // of the low byte in each pair
	switch {
	case len(text) < 2:
	case text[0] == 0xFF && text[1] == 0xFE, text[1] == 0 && text[0] != 0:
		order = 0
	case text[0] == 0xFE && text[1] == 0xFF, text[0] == 0 && text[1] != 0:
		order = 1
	}
	if order < 0 {
		return text
	}
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = uint16(text[2*i+order]) | uint16(text[2*i+1-order])<<8
	}
	return []byte(string(utf16.Decode(units)))
}
