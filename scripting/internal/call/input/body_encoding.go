package input

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"unicode/utf16"

	"outrider/scripting/support/coding"
	"outrider/scripting/support/widetext"
)

// An encodedBody decodes a body with a Content-Encoding.
type encodedBody struct {
	encoding string
	most     int64 // bytes of the decoded body
}

// copyTo writes the decoded body to w, and fails with coding.ErrTooLarge after limit bytes. A request may use
// fewer codings than a response, and no unknown label, so that a guard reads what the backend will.
func (b *encodedBody) copyTo(w io.Writer, body []byte, limit int64) error {
	switch b.encoding {
	case "", "identity":
		_, err := w.Write(body)
		return err
	case "gzip", "x-gzip", "deflate":
	case "zstd":
		if err := coding.CheckZstdWindow(body); err != nil {
			return err
		}
	default:
		return &bodyError{http.StatusUnsupportedMediaType, "its Content-Encoding is not gzip, deflate or zstd"}
	}
	from, err := coding.NewReader(b.encoding, body, limit)
	if err != nil {
		return err
	}
	defer from.Close()
	_, err = io.Copy(w, from)
	return err
}

// decodeTo writes the decoded body to w.
func (b *encodedBody) decodeTo(w io.Writer, body []byte) error {
	err := b.copyTo(w, body, b.most)
	if errors.Is(err, coding.ErrTooLarge) {
		return &bodyError{http.StatusRequestEntityTooLarge, fmt.Sprintf("it is larger than %d bytes when decoded (script.body)", b.most)}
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
		if length = coding.ZstdFirstBlock; len(part) < length && !complete {
			return startUnknown
		}
	}
	text := part[:min(len(part), length)]
	if b.encoding != "" {
		var decoded bytes.Buffer
		_ = b.copyTo(&decoded, text, sniffLength) // fails at the end of a part
		text = decoded.Bytes()
	}
	start := jsonStart(text)
	if start == startUnknown && len(part) >= length {
		return startMatches
	}
	return start
}

const byteOrderMark = "\uFEFF"

// jsonStart tells whether a text begins like a JSON object or list. Python reads JSON in UTF-32, so that
// must not pass unseen: it matches, and is then refused as invalid.
func jsonStart(text []byte) bodyStart {
	rest := bytes.TrimLeft(toUTF8(text), " \t\r\n")
	switch {
	case len(rest) == 0:
		return startUnknown
	case rest[0] == '{' || rest[0] == '[':
		return startMatches
	}
	switch guess := widetext.Detect(text); {
	case guess.UTF32JSON:
		return startMatches
	case guess.Incomplete:
		return startUnknown
	}
	return startDiffers
}

// toUTF8 returns a text in UTF-8, without a byte order mark.
func toUTF8(text []byte) []byte {
	switch widetext.Detect(text).UTF16 {
	case widetext.LittleEndian:
		text = fromUTF16(text, binary.LittleEndian)
	case widetext.BigEndian:
		text = fromUTF16(text, binary.BigEndian)
	case widetext.None:
	}
	return bytes.TrimPrefix(text, []byte(byteOrderMark))
}

// fromUTF16 converts a text to UTF-8. It ignores half a unit at the end, whose rest may not have arrived.
func fromUTF16(text []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}
