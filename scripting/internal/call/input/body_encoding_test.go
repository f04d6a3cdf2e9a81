package input

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

// wideFrame is "{}" in a zstd frame that declares a window of 8 MiB.
const wideFrame = "\x28\xB5\x2F\xFD\x00\x68\x11\x00\x00{}"

func TestZstdDecoderLeaksNothingBetweenBodies(t *testing.T) {
	for body, want := range map[string]string{
		wideFrame[:10]: "unexpected EOF",
		strings.Replace(wideFrame, "\x68", "\x70", 1): "more than 8 MiB",
		strings.Repeat(wideFrame, 100):                "larger than 100 bytes",
	} {
		format := encodedBody{"zstd", 100}
		for range 3 { // more than there are decoders
			if err := format.decodeTo(io.Discard, []byte(body)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.20q: %v, want %s", body, err, want)
			}
		}
		if text, err := format.decode([]byte(wideFrame)); err != nil || !bytes.Equal(text, []byte("{}")) {
			t.Errorf("after %.20q: %q, %v", body, text, err)
		}
	}
}
