package builtin

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"strings"

	"github.com/dop251/goja"

	"outrider/scripting/internal/chars"
)

// maxBuffer limits the bytes of a Buffer that a script creates or converts. It exceeds maxText, because
// a signature may cover a whole body and more.
const maxBuffer = 16 << 20

// allocate implements host.allocate: it returns an ArrayBuffer.
func (r *Realm) allocate(call goja.FunctionCall) goja.Value {
	size := call.Argument(0).ToFloat()
	if !(size >= 0) {
		r.throwRange("the size of a Buffer must be a number from 0")
	}
	r.checkSize(size, maxBuffer, "the Buffer")
	return r.arrayBuffer(make([]byte, int(size)))
}

// decodeBytes implements host.decode: it returns an ArrayBuffer with the bytes that a text stands for.
// Like Node, it refuses no text.
func (r *Realm) decodeBytes(call goja.FunctionCall) goja.Value {
	text := r.asText(call.Argument(0))
	r.checkSize(float64(text.Length()), maxBuffer, "the Buffer")
	var bytes []byte
	switch call.Argument(1).String() {
	case "utf8":
		bytes = []byte(text.String())
	case "hex":
		bytes, _ = hex.AppendDecode(nil, lowBytes(text)) // up to the first error
	case "base64", "base64url":
		bytes = decodeBase64(lowBytes(text))
	case "utf16le":
		for i := range text.Length() {
			bytes = binary.LittleEndian.AppendUint16(bytes, text.CharAt(i))
		}
	default:
		bytes = lowBytes(text)
	}
	return r.arrayBuffer(bytes)
}

func lowBytes(text goja.String) []byte {
	bytes := make([]byte, text.Length())
	for i := range bytes {
		bytes[i] = byte(text.CharAt(i))
	}
	return bytes
}

// decodeBase64 accepts both alphabets, skips other characters, and stops at the padding.
func decodeBase64(text []byte) []byte {
	const common = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	digits := text[:0]
	for _, c := range text {
		if c == '=' {
			break
		}
		if i := strings.IndexByte(common+"+/-_", c); i >= 0 {
			digits = append(digits, (common + "+/+/")[i])
		}
	}
	if len(digits)%4 == 1 { // less than a byte
		digits = digits[:len(digits)-1]
	}
	bytes, _ := base64.RawStdEncoding.AppendDecode(nil, digits) // cannot fail for these digits
	return bytes
}

// encodeBytes implements host.encode: it returns the text for a Uint8Array.
func (r *Realm) encodeBytes(call goja.FunctionCall) goja.Value {
	bytes, encoding := r.bytesIn(call.Argument(0)), call.Argument(1).String()
	r.checkSize(float64(len(bytes)), maxBuffer, "the text of the Buffer")
	switch encoding {
	case "utf8":
		return r.Text(chars.ToValidUTF8(string(bytes)))
	case "hex":
		return r.Text(hex.EncodeToString(bytes))
	case "base64":
		return r.Text(base64.StdEncoding.EncodeToString(bytes))
	case "base64url":
		return r.Text(base64.RawURLEncoding.EncodeToString(bytes))
	}
	units := make([]uint16, 0, len(bytes))
	for i, b := range bytes {
		switch {
		case encoding == "latin1":
			units = append(units, uint16(b))
		case encoding == "ascii":
			units = append(units, uint16(b&0x7f))
		case i%2 == 1:
			units = append(units, binary.LittleEndian.Uint16(bytes[i-1:]))
		}
	}
	return goja.StringFromUTF16(units)
}
