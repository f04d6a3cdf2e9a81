package authority

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"slices"
)

// TrustStore returns a trust store for Java with the authority's certificate and the others, which are
// in DER. It is a PKCS #12 file (RFC 7292) without encryption and without a checksum, so Java opens it
// whatever password the app's options name.
func (a *Authority) TrustStore(others [][]byte) []byte {
	var bags [][]byte
	seen := map[string]bool{}
	for _, der := range slices.Concat([][]byte{a.certificate.Raw}, others) {
		if !seen[string(der)] {
			seen[string(der)] = true
			bags = append(bags, trustedBag(der))
		}
	}
	const version = 3
	return sequence(element(asn1.TagInteger, []byte{version}), dataContent(sequence(dataContent(sequence(bags...)))))
}

// trustedBag returns a SafeBag with the attribute by which Java recognizes a trusted certificate.
func trustedBag(der []byte) []byte {
	var (
		certBag, x509Certificate = oid(1, 2, 840, 113549, 1, 12, 10, 1, 3), oid(1, 2, 840, 113549, 1, 9, 22, 1)
		friendlyName             = oid(1, 2, 840, 113549, 1, 9, 20)
		trustedUsage, anyUsage   = oid(2, 16, 840, 1, 113894, 746875, 1, 1), oid(2, 5, 29, 37, 0)
	)
	var alias []byte
	for _, digit := range fmt.Appendf(nil, "%.8x", sha256.Sum256(der)) {
		alias = append(alias, 0, digit) // UTF-16
	}
	return sequence(certBag, explicit(sequence(x509Certificate, explicit(element(asn1.TagOctetString, der)))),
		set(sequence(trustedUsage, set(anyUsage)), sequence(friendlyName, set(element(asn1.TagBMPString, alias)))))
}

func dataContent(data []byte) []byte {
	return sequence(oid(1, 2, 840, 113549, 1, 7, 1), explicit(element(asn1.TagOctetString, data)))
}

func oid(arcs ...int) []byte { return marshal(asn1.ObjectIdentifier(arcs)) }

func element(tag int, content []byte) []byte { return marshal(asn1.RawValue{Tag: tag, Bytes: content}) }

func sequence(parts ...[]byte) []byte {
	return marshal(asn1.RawValue{Tag: asn1.TagSequence, IsCompound: true, Bytes: slices.Concat(parts...)})
}

func set(parts ...[]byte) []byte {
	return marshal(asn1.RawValue{Tag: asn1.TagSet, IsCompound: true, Bytes: slices.Concat(parts...)})
}

func explicit(content []byte) []byte {
	return marshal(asn1.RawValue{Class: asn1.ClassContextSpecific, IsCompound: true, Bytes: content})
}

func marshal(value any) []byte {
	der, err := asn1.Marshal(value)
	if err != nil {
		panic(err) // only for an invalid object identifier
	}
	return der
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
