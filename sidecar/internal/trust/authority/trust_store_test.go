package authority

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestATrustStoreHasEachCertificateOnce(t *testing.T) {
	own, other := must(New()), must(New()).Root().Raw
	got := CertificatesIn(must(own.TrustStore([][]byte{other, own.Root().Raw, other})))
	if !slices.EqualFunc(got, [][]byte{own.Root().Raw, other}, bytes.Equal) {
		t.Errorf("got %d certificates", len(got))
	}
}

// Java keeps only one of the entries that have the same name.
func TestCertificatesWithEqualSubjectsGetDifferentNames(t *testing.T) {
	own := must(New())
	renewed := bytes.Clone(own.Root().Raw)
	renewed[len(renewed)-1]++
	store := must(own.TrustStore([][]byte{renewed}))
	for _, der := range [][]byte{own.Root().Raw, renewed} {
		name := must(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().Bytes(fmt.Appendf(nil, "%.8x", sha256.Sum256(der))))
		if n := bytes.Count(store, name); n != 1 {
			t.Errorf("%d entries are named %q", n, name)
		}
	}
}

func FuzzACertificateIsFoundAfterAnyBytes(f *testing.F) {
	root := must(New()).Root().Raw
	for _, seed := range []string{"", "\x30", "\x30\x82", "\x30\x82\xff\xff", "\x30\x82\x00\x10", string(root[:100])} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, before []byte) {
		CertificatesIn(before)
		if CertificatesIn(slices.Concat(before, root)) == nil {
			t.Error("none was found")
		}
	})
}
