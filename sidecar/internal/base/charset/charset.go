// Package charset owns the conversion of HTTP bodies from and to UTF-8.
package charset

import (
	"mime"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"outrider/scripting/support/widetext"
)

// ByteOrderMark may precede a text.
const ByteOrderMark = "\ufeff"

// ToUTF8 returns a body in UTF-8 without a byte order mark, or as it is if its charset is unknown.
func ToUTF8(contentType, body string) string {
	text, _ := Decode(contentType, body)
	return strings.TrimPrefix(text, ByteOrderMark)
}

// FromUTF8 returns a text in the declared charset, or as it is if that cannot express it.
func FromUTF8(contentType, text string) string { return Encode(declared(contentType), text) }

// Decode returns a body in UTF-8 and the charset that restores it; nil if it was not converted.
func Decode(contentType, body string) (string, encoding.Encoding) {
	charset := charsetOf(contentType, body)
	if charset == nil {
		return body, nil
	}
	text, err := charset.NewDecoder().String(body)
	if err != nil || Encode(charset, text) != body {
		return body, nil
	}
	return text, charset
}

// Encode reverses Decode. It returns the text as it is if the charset cannot express it.
func Encode(charset encoding.Encoding, text string) string {
	if charset != nil {
		if body, err := charset.NewEncoder().String(text); err == nil {
			return body
		}
	}
	return text
}

// charsetOf returns the charset of a body; nil for UTF-8 and for an unknown one. The content
// counts more than the declared type.
func charsetOf(contentType, body string) encoding.Encoding {
	const shortest = 4 // bytes that can contradict a declaration of UTF-16
	switch guess := widetext.Detect([]byte(body)); {
	case strings.HasPrefix(body, ByteOrderMark):
		return nil
	case guess.Confirmed && guess.UTF16 == widetext.LittleEndian:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case guess.Confirmed:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	case len(body) < shortest:
	case strings.Contains(strings.ToLower(contentType), "utf-16") && !strings.Contains(body, "\x00"):
		return nil // declared wrongly
	}
	return declared(contentType)
}

func declared(contentType string) encoding.Encoding {
	_, parameters, _ := mime.ParseMediaType(contentType)
	charset, err := htmlindex.Get(parameters["charset"])
	if err != nil || charset == unicode.UTF8 {
		return nil
	}
	return charset
}
