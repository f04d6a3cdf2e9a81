// Package coding removes the content coding of an HTTP body (RFC 9110, 8.4.1).
package coding

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"math/bits"
	"slices"
	"strings"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

// The errors of Decode, besides those for a damaged body.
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
	switch {
	case coding == "", len(body) == 0: // the response to HEAD is empty
		return body, nil
	case coding == "zstd":
		return decodeZstd(body, limit)
	}
	from, err := newReader(coding, body, limit)
	if err != nil {
		return nil, err
	}
	plain, err := io.ReadAll(io.LimitReader(from, limit+1))
	if int64(len(plain)) > limit {
		return nil, ErrTooLarge
	}
	return plain, err
}

// Overhead is the memory that decoding takes, as a multiple of its limit.
const Overhead = 6

func newReader(coding string, body []byte, limit int64) (io.Reader, error) {
	switch coding {
	case "gzip", "x-gzip":
		return gzip.NewReader(bytes.NewReader(body))
	case "deflate": // with the header of zlib, which some servers leave out
		if from, err := zlib.NewReader(bytes.NewReader(body)); err == nil {
			return from, nil
		}
		return flate.NewReader(bytes.NewReader(body)), nil
	case "br":
		first := withSmallWindow(body[0], limit)
		return brotli.NewReader(io.MultiReader(bytes.NewReader([]byte{first}), bytes.NewReader(body[1:]))), nil
	}
	return nil, ErrUnknown
}

// withSmallWindow changes the first byte of a Brotli stream, which asks for a window of up to 16 MiB (RFC 7932, 9.1).
// Any window that exceeds the output gives the same result.
func withSmallWindow(first byte, limit int64) byte {
	const leastBits, unusedBytes = 17, 16
	enough := byte(max(bits.Len64(uint64(limit+unusedBytes))-leastBits, 1))
	if first&1 == 0 || first>>1&7 <= enough {
		return first
	}
	return first&^0b1110 | enough<<1
}

// decodeZstd tries ever larger buffers. A reader would allocate the window that the body asks for.
func decodeZstd(body []byte, limit int64) ([]byte, error) {
	decoder, err := zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	for size := 16 * int64(len(body)); ; size *= 4 {
		plain, err := decoder.DecodeAll(body, make([]byte, 0, min(size, limit)))
		switch {
		case !errors.Is(err, zstd.ErrDecoderSizeExceeded):
			return plain, err
		case size >= limit:
			return nil, ErrTooLarge
		}
	}
}
