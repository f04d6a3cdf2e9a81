// Package coding removes the content coding of an HTTP body (RFC 9110, 8.4.1).
package coding

import (
	"bytes"
	"errors"
	"io"
	"math/bits"
	"slices"
	"strings"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zlib"
)

// The errors of decoding, besides those for a damaged body.
var (
	ErrUnknown  = errors.New("unknown content coding")
	ErrTooLarge = errors.New("the decoded body is too large")
)

// Of returns the part of Content-Encoding that changes the body, in lower case. It leaves out
// the labels that services and object stores put there, and that clients ignore.
func Of(contentEncoding string) string {
	codings := strings.Fields(strings.ToLower(strings.ReplaceAll(contentEncoding, ",", " ")))
	return strings.Join(slices.DeleteFunc(codings, func(coding string) bool {
		return slices.Contains([]string{"identity", "none", "binary", "utf-8", "utf8", "aws-chunked"}, coding)
	}), ", ")
}

// Decode returns a body without the coding that [Of] has returned. It produces at most limit bytes, and allocates
// at most about [Overhead] times as many, whatever the body declares.
func Decode(coding string, body []byte, limit int64) ([]byte, error) {
	if coding == "" || len(body) == 0 { // the response to HEAD is empty
		return body, nil
	}
	from, err := NewReader(coding, body, limit)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	return io.ReadAll(from)
}

// Overhead is the memory that decoding takes, as a multiple of its limit.
const Overhead = 6

// NewReader returns a reader of the decoded body, which fails with ErrTooLarge after limit bytes. The caller must
// close it, once, and must not wait for anything before that, because zstd bodies take turns.
func NewReader(coding string, body []byte, limit int64) (io.ReadCloser, error) {
	from, err := newDecoder(coding, body, limit)
	if err != nil {
		return nil, err
	}
	return &limitedReader{from, limit}, nil
}

func newDecoder(coding string, body []byte, limit int64) (io.ReadCloser, error) {
	switch coding {
	case "gzip", "x-gzip":
		return gzip.NewReader(bytes.NewReader(body))
	case "deflate": // with the header of zlib, which some senders leave out
		if from, err := zlib.NewReader(bytes.NewReader(body)); err == nil {
			return from, nil
		}
		return flate.NewReader(bytes.NewReader(body)), nil
	case "br":
		return io.NopCloser(brotli.NewReader(withSmallBrotliWindow(body, limit))), nil
	case "zstd":
		return newZstdReader(withSmallZstdWindow(body, limit))
	}
	return nil, ErrUnknown
}

// limitedReader fails with ErrTooLarge if there is more than it may return.
type limitedReader struct {
	io.ReadCloser

	left int64
}

func (r *limitedReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p[:min(int64(len(p)), r.left+1)])
	if int64(n) > r.left {
		n, err = int(r.left), ErrTooLarge
	}
	r.left -= int64(n)
	return n, err
}

// withSmallBrotliWindow changes the first byte of a Brotli stream, which asks for a window of up to 16 MiB
// (RFC 7932, 9.1). Any window that exceeds the output gives the same result.
func withSmallBrotliWindow(body []byte, limit int64) io.Reader {
	const leastBits, unusedBytes = 17, 16
	enough := byte(max(bits.Len64(uint64(limit+unusedBytes))-leastBits, 1))
	if len(body) == 0 || body[0]&1 == 0 || body[0]>>1&7 <= enough {
		return bytes.NewReader(body)
	}
	return io.MultiReader(bytes.NewReader([]byte{body[0]&^0b1110 | enough<<1}), bytes.NewReader(body[1:]))
}
