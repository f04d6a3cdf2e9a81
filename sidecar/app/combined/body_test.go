package combined

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
)

// A format is a kind of body. It contains the name of the request, followed by filler.
type format struct{ contentType, prefix, suffix string }

var (
	jsonFormat = &format{"application/json", `{"name":"%s","filler":"`, `"}`}
	formFormat = &format{"application/x-www-form-urlencoded", "name=%s&filler=", ""}
	fileFormat = &format{"image/png", "\x89PNG%s\r\n0\r\n\r\n", "\x00\xff"}
)

// body returns exactly size bytes; only filler if the name does not fit.
func (f *format) body(name string, size int) []byte {
	if !f.holdsName(name, size) {
		return filler(name, size)
	}
	prefix := fmt.Appendf(nil, f.prefix, name)
	return slices.Concat(prefix, filler(name, size-len(prefix)-len(f.suffix)), []byte(f.suffix))
}

func (f *format) holdsName(name string, size int) bool {
	return size >= len(fmt.Sprintf(f.prefix, name))+len(f.suffix)
}

// filler returns read-only text that differs by key and has no period, so that bytes which are
// repeated, moved or taken from another message show.
func filler(key string, size int) []byte {
	if half := len(noise) / 2; size > half {
		return slices.Concat(filler(key, half), filler(key+"+", size-half))
	}
	return noise[newRand(key).IntN(len(noise)-size):][:size:size]
}

var noise = func() []byte {
	random := make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{}).Read(random)
	return hex.AppendEncode(nil, random)
}()
