package redact

import (
	"encoding/base64"
	"strings"
)

// Purpose says what placeholders are needed for.
type Purpose uint8

// Values of Purpose.
const (
	ForLookup   Purpose = iota // nothing is written, so new values get no number
	ForRequest                 // a request that is recorded
	ForResponse                // a response that is recorded; the client may read the claims of its JWTs
)

// Replace returns a filter that replaces credentials, and all values in the vault, by placeholders.
// Equal values get the same number.
func (v *Vault) Replace(n Names, p Purpose) Filter {
	return Filter{names: n, by: numberer{v, n, p, v.listedSpellings()}}
}

type numberer struct {
	vault   *Vault
	names   Names
	purpose Purpose
	listed  []string // see Vault.listed
}

func (n numberer) number(value string) int { return n.vault.number(value, n.purpose != ForLookup) }

func (n numberer) named(value string, sized bool) string {
	switch {
	case wholePlaceholder().MatchString(value):
		return value
	case sized:
		return sizedPlaceholder(n.number(value), len(value))
	case wholeJWT().MatchString(value):
		return n.jwt(value)
	}
	return placeholder(n.number(value), value)
}

func (n numberer) token(value string, sized bool) string { return n.named(value, sized) }

// jwt replaces the signature, which makes a token a credential. A token without one loses its claims.
func (n numberer) jwt(token string) string {
	signature := numbered(textMark, n.number(token))
	parts := strings.Split(token, ".")
	claims := `{"redacted":true}`
	if plain, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil && n.purpose == ForResponse && parts[2] != "" {
		if clean, ok := n.vault.Replace(n.names, ForRequest).json(data, string(plain)); ok {
			claims = clean
		}
	}
	return parts[0] + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "." + signature
}

func (n numberer) search(text string, sized bool) string {
	return n.vault.replaceAll(text, n.listed, func(value, written string) string {
		switch {
		case sized:
			return sizedPlaceholder(n.number(value), len(written))
		case isDigits(value): // without a name, digits would not be recognised as a placeholder
			return numbered(textMark, n.number(value))
		}
		return n.named(value, false)
	})
}

func (n numberer) spanning(text, separators string) string {
	return n.vault.replaceAll(text, n.listed, func(value, written string) string {
		if strings.ContainsAny(written, separators) {
			return n.named(value, false)
		}
		return written
	})
}
