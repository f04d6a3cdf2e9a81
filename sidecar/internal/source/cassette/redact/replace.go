package redact

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
)

// Replace returns a filter that replaces credentials, and all values in the vault, by placeholders. Equal values
// get the same number, and new ones the free numbers from first on. If first is 0, they get none.
func (v *Vault) Replace(n Names, first int) Filter {
	return Filter{names: n, by: numberer{vault: v, names: n, first: first, listed: v.listedSpellings()}}
}

// ReplaceInResponse is Replace for a response, whose client may read the claims of its JWTs.
func (v *Vault) ReplaceInResponse(n Names, first int) Filter {
	return Filter{names: n, by: numberer{vault: v, names: n, first: first, listed: v.listedSpellings(), keepsClaims: true}}
}

type numberer struct {
	vault       *Vault
	names       Names
	first       int
	listed      []string // see Vault.listed
	keepsClaims bool
}

func (n numberer) number(value string) int { return n.vault.number(value, n.first) }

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
	if plain, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil && n.keepsClaims && parts[2] != "" {
		if clean, ok := n.vault.Replace(n.names, n.first).json(data, string(plain)); ok {
			claims = clean
		}
	}
	return parts[0] + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "." + signature
}

// StableClaims returns the claims of a JWT without those that change whenever it is signed; "" for a placeholder
// or another value.
func StableClaims(token string) string {
	if !wholeJWT().MatchString(token) || hasMark(token) {
		return ""
	}
	var claims map[string]any
	plain, _ := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1]) // checked next
	if json.Unmarshal(plain, &claims) != nil {
		return ""
	}
	for _, name := range []string{"iat", "exp", "nbf", "auth_time", "jti", "nonce", "sid", "request_id"} {
		delete(claims, name)
	}
	return fmt.Sprint(claims)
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
