package authority

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

// TrustStore returns a trust store for Java with the authority's certificate and the others, which are
// in DER. It is a PKCS #12 file (RFC 7292) without encryption and without a checksum, so Java opens it
// whatever password the app's options name.
func (a *Authority) TrustStore(others [][]byte) ([]byte, error) {
	var entries []pkcs12.TrustStoreEntry
	seen := map[string]bool{}
	for _, der := range slices.Concat([][]byte{a.certificate.Raw}, others) {
		if !seen[string(der)] {
			seen[string(der)] = true
			entries = append(entries, pkcs12.TrustStoreEntry{
				Cert:         &x509.Certificate{Raw: der},             // not parsed: see isCertificate
				FriendlyName: fmt.Sprintf("%.8x", sha256.Sum256(der)), // Java keeps one entry per name, and subjects repeat
			})
		}
	}
	return pkcs12.Passwordless.EncodeTrustStoreEntries(entries, "")
}

// CertificatesIn returns the certificates of a trust store that is not encrypted, in DER. Java's own is
// of that kind. Both JKS and PKCS #12 hold them as they are, so it needs to know neither format.
func CertificatesIn(store []byte) (all [][]byte) {
	const head = 4 // of a SEQUENCE of 256 to 65,535 bytes
	for {
		start := bytes.Index(store, []byte{0x30, 0x82})
		if start < 0 || len(store) < start+head {
			return all
		}
		store = store[start:]
		if size := head + int(binary.BigEndian.Uint16(store[2:])); size <= len(store) && isCertificate(store[:size]) {
			all, store = append(all, store[:size]), store[size:]
		} else {
			store = store[1:]
		}
	}
}

// isCertificate checks only the outline, because crypto/x509 refuses some roots that Java accepts.
func isCertificate(der []byte) bool {
	var outline struct {
		Signed struct {
			Version   int `asn1:"optional,explicit,tag:0"`
			Serial    asn1.RawValue
			Algorithm pkix.AlgorithmIdentifier
			Issuer    asn1.RawValue
			Validity  struct{ NotBefore, NotAfter asn1.RawValue }
		}
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}
	rest, err := asn1.Unmarshal(der, &outline)
	return err == nil && len(rest) == 0
}

// Certificates returns the plain certificates of a bundle, in DER.
func (b Bundle) Certificates() (all [][]byte) {
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" && isCertificate(block.Bytes) {
			all = append(all, block.Bytes)
		}
	}
	return all
}
