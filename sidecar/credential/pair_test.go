package credential_test

import (
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"outrider/integration/tools/testcert"
	"outrider/sidecar/credential"
)

func TestFileJoinedFromPartsWithByteOrderMarksLosesNoPart(t *testing.T) {
	issuer := testcert.New(testcert.Options{})
	leaf := testcert.New(testcert.Options{Issuer: issuer})
	utf16 := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	for name, row := range map[string]struct{ first, others encoding.Encoding }{
		"UTF-8":                       {unicode.UTF8BOM, unicode.UTF8BOM},
		"UTF-16":                      {utf16, utf16},
		"the first part without mark": {unicode.UTF8, unicode.UTF8BOM},
	} {
		t.Run(name, func(t *testing.T) {
			file := joined(saved(t, row.first, leaf.CertPEM), saved(t, row.others, issuer.CertPEM), saved(t, row.others, leaf.KeyPEM))
			pair, err := credential.Pair{Cert: "site.pem", Key: "site.pem"}.Parse(file, file, time.Now())
			if err != nil || len(pair.Certificate) != 2 {
				t.Errorf("the chain has %d of 2 certificates: %v", len(pair.Certificate), err)
			}
		})
	}
}

func saved(t *testing.T, as encoding.Encoding, text []byte) string {
	t.Helper()
	content, err := as.NewEncoder().Bytes(text)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
