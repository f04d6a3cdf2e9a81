// Package coding removes the content coding of an HTTP body (RFC 9110, 8.4.1).
package coding

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"math"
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

// Decode returns a body without the coding that [Of] has returned. It produces at most limit bytes.
func Decode(coding string, body []byte, limit int64) ([]byte, error) {
	if coding == "" || len(body) == 0 { // the response to HEAD is empty
		return body, nil
	}
	var plain []byte
	from, err := newReader(coding, body, limit)
	if err == nil {
		plain, err = io.ReadAll(io.LimitReader(from, limit+1))
	}
	if int64(len(plain)) > limit || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return nil, ErrTooLarge
	}
	return plain, err
}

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
		return brotli.NewReader(bytes.NewReader(body)), nil
	case "zstd":
		// A buffer is decoded in one go, which needs no window and starts no goroutine.
		const window = 8 << 20 // RFC 9659
		return zstd.NewReader(bytes.NewBuffer(body), zstd.WithDecodeBuffersBelow(math.MaxInt), zstd.WithDecoderConcurrency(1),
			zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(uint64(max(limit, window))))
	}
	return nil, ErrUnknown
}
