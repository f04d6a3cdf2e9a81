package jwt

import (
	"crypto/ed25519"

	"github.com/go-jose/go-jose/v4"
)

// algorithmEd25519 is the name that RFC 9864 gives to EdDSA with an Ed25519 key. go-jose knows only the
// older name.
const algorithmEd25519 jose.SignatureAlgorithm = "Ed25519"

func isEd25519(algorithm jose.SignatureAlgorithm) bool {
	return algorithm == algorithmEd25519 || algorithm == jose.EdDSA
}

// sameAlgorithm reports whether two names mean the same algorithm.
func sameAlgorithm(a, b string) bool {
	return a == b || isEd25519(jose.SignatureAlgorithm(a)) && isEd25519(jose.SignatureAlgorithm(b))
}

// verificationKey returns a public key in the form in which go-jose accepts all names of its algorithm.
func verificationKey(key any) any {
	if public, ok := key.(ed25519.PublicKey); ok {
		return ed25519Verifier(public)
	}
	return key
}

type ed25519Verifier ed25519.PublicKey

// VerifyPayload implements jose.OpaqueVerifier.
func (key ed25519Verifier) VerifyPayload(payload, signature []byte, algorithm jose.SignatureAlgorithm) error {
	if !isEd25519(algorithm) || !ed25519.Verify(ed25519.PublicKey(key), payload, signature) {
		return jose.ErrCryptoFailure
	}
	return nil
}
