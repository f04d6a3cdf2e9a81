package authority

import (
	"bytes"
	"slices"
	"testing"
)

func TestATrustStoreHasEachCertificateOnce(t *testing.T) {
	own, other := must(New()), must(New()).Root().Raw
	got := CertificatesIn(own.TrustStore([][]byte{other, own.Root().Raw, other}))
	if !slices.EqualFunc(got, [][]byte{own.Root().Raw, other}, bytes.Equal) {
		t.Errorf("got %d certificates", len(got))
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
