package jsvalue

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/dop251/goja"
	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

func TestTextCacheKeepsTextsApartWithinItsLimit(t *testing.T) {
	var cache TextCache
	for i := range 40 {
		text := fmt.Sprintf("%02d", i) + strings.Repeat("é", []int{10_000, 10_000, 10_000, maxTextCache / 3}[i%4])
		if got := cache.fromEngine(goja.StringFromUTF16(utf16.Encode([]rune(text)))); got.Text != text {
			t.Fatalf("got %.5s for %.5s", got.Text, text)
		}
		held := 0
		for id, text := range cache.texts {
			held += 2*id.length + len(text)
		}
		if held == 0 || held > maxTextCache {
			t.Fatalf("the cache holds %d bytes after text %d", held, i)
		}
	}
}

func TestTextIsConvertedAsByTheEngine(t *testing.T) {
	seed.Check(t, func(t *rapid.T) {
		s := goja.StringFromUTF16(rapid.SliceOf(rapid.SampledFrom([]uint16{'a', 0x80, '€', 0xd83d, 0xde00, 0xfffd})).Draw(t, "units"))
		if got := toUTF8(s); got != s.String() {
			t.Fatalf("got %q, want %q", got, s.String())
		}
	})
}
