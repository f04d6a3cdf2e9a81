// Package textfile converts the bytes of a file to UTF-8. A byte order mark selects the encoding: UTF-8,
// or the UTF-16 that PowerShell 5 writes. Other bytes stay as they are, even if they are not UTF-8, so
// that a parser can report them with their position.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of a file, without its byte order mark. Invalid UTF-16 becomes U+FFFD.
func NewReader(file io.Reader) io.Reader { return transform.NewReader(file, newDecoder()) }

func newDecoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// Decode is NewReader for a whole file. It also returns an error, which does not quote the file, if a text
// that was converted has U+FFFD, the trace of invalid UTF-16, or NUL, that of UTF-32. The text may share
// the memory of content.
func Decode(content []byte) ([]byte, error) {
	if utf8.Valid(content) { // a reload decodes large data several times, so copies would cost megabytes
		return bytes.TrimPrefix(content, []byte("\uFEFF")), nil
	}
	text, _, _ := transform.Bytes(newDecoder(), content) // none of its decoders can fail
	if at := bytes.IndexAny(text, "\uFFFD\x00"); at >= 0 && utf8.Valid(text) {
		line := bytes.Count(text[:at], []byte("\n")) + 1
		return text, fmt.Errorf("the file begins like UTF-16, but line %d has an invalid character; save the file as UTF-8", line)
	}
	return text, nil
}

// DecodeKeys is Decode for keys, tokens and certificates. Such a file may be joined from several, each with
// its own mark. An invalid character is left to the parser, which rejects it in a key and skips it in a comment.
func DecodeKeys(content []byte) []byte {
	text, _ := Decode(content)
	return bytes.ReplaceAll(text, []byte("\n\uFEFF"), []byte("\n"))
}
