// Package secret recognises credentials, by the names that hold them and by their form. Recorded
// decisions, cassettes and spans share it; each replaces a credential in its own way.
package secret

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

//nolint:gochecknoglobals // immutable tables
var (
	// These are compared with names as [Fold] returns them.
	wholeNames = []string{"auth", "xauth", "pwd", "pass", "pin", "otp", "sig", "cvc", "cvv"}
	queryNames = []string{"key", "appid"} // only in URLs, where they are API keys
	endings    = []string{
		"token", "secret", "password", "passwd", "passphrase", "apikey", "accesskey", "accesskeyid", "secretkey", "privatekey", "subscriptionkey",
		"authkey", "accountkey", "appkey", "signingkey", "authorization", "credential", "credentials", "sessionid", "signature", "assertion",
		"jwt", "samlresponse", "codeverifier", "totp", "secretstring", "secretbinary", "applicationkey", "functionskey",
		"passwordconfirmation", "passwordconfirm", "password1", "password2",
	}
	harmlessEndings = []string{"pagetoken", "nexttoken", "continuationtoken", "paginationtoken", "synctoken", "cursortoken"}
	cookieParts     = []string{"sess", "sid", "auth", "token", "jwt", "csrf", "xsrf", "login", "remember"}

	// These are searched in names with their punctuation: address-id does not contain sid.
	suspectParts = []string{
		"auth", "cookie", "token", "secret", "passw", "sess", "sid", "jwt", "credential", "signature", "csrf", "xsrf",
		"apikey", "api-key", "api_key", "access-key", "access_key", "private", "outrider-explain",
	}
)

const (
	longestPublicCookie = 15 // bytes
	usualName           = 64 // bytes up to which a name is judged without allocating
)

// Names tells which names hold credentials. The zero value knows the built-in ones.
type Names struct{ also, never map[string]bool }

// NewNames returns the built-in names with changes: "name" adds one, "!name" exempts one.
func NewNames(changes []string) Names {
	n := Names{also: map[string]bool{}, never: map[string]bool{}}
	for _, name := range changes {
		if exempt, ok := strings.CutPrefix(name, "!"); ok {
			n.never[Fold(exempt)] = true
		} else {
			n.also[Fold(name)] = true
		}
	}
	return n
}

// Exempt reports whether a name was listed as "!name".
func (n Names) Exempt(name string) bool { return len(n.never) > 0 && n.never[Fold(name)] }

// Field reports whether a header, form field or JSON key of this name holds a credential. Of names
// such as user[pin], the last part counts as well.
func (n Names) Field(name string) bool {
	folded := appendFolded(make([]byte, 0, usualName), name)
	last := folded
	if i := strings.LastIndexAny(strings.TrimRight(name, "]"), "[."); i >= 0 {
		last = appendFolded(make([]byte, 0, usualName), name[i+1:])
	}
	switch {
	case len(folded) == 0, n.never[string(folded)]:
		return false
	case n.also[string(folded)], n.also[string(last)], equalsAny(folded, wholeNames), equalsAny(last, wholeNames):
		return true
	}
	return endsWithAny(folded, endings) && !endsWithAny(folded, harmlessEndings)
}

// Parameter reports whether a URL's query parameter of this name holds a credential.
func (n Names) Parameter(name string) bool {
	return n.Field(name) || equalsAny(appendFolded(make([]byte, 0, usualName), name), queryNames) && !n.Exempt(name)
}

// Cookie reports whether a cookie holds a credential.
func (n Names) Cookie(name, value string) bool {
	return !n.Exempt(name) &&
		(IsLongCookie(value) || n.Field(name) || containsAny(appendFolded(make([]byte, 0, usualName), name), cookieParts))
}

// IsLongCookie reports whether a value makes a cookie a credential. Sessions have many names, but all of their
// values are long.
func IsLongCookie(value string) bool { return len(value) > longestPublicCookie }

// Suspect reports whether any part of a name suggests a credential. It also matches harmless names
// such as author, so it suits callers that lose little by hiding too much.
func Suspect(name string) bool {
	lower := make([]byte, 0, usualName)
	for _, r := range name {
		lower = utf8.AppendRune(lower, unicode.ToLower(r))
	}
	return containsAny(lower, suspectParts)
}

// MayHold reports whether a message must leave out the value of a field, parameter or header with this name.
func MayHold(name string) bool { return Suspect(name) || (Names{}).Parameter(name) }

// Fold returns a name without case and punctuation: Api-Key, api_key and apiKey are alike.
func Fold(name string) string { return string(appendFolded(nil, name)) }

func appendFolded(to []byte, name string) []byte {
	for _, r := range name {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			to = utf8.AppendRune(to, unicode.ToLower(r))
		}
	}
	return to
}

func equalsAny(name []byte, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return string(name) == word })
}

// endsWithAny reports whether a name, which is not empty, ends with one of the words.
func endsWithAny(name []byte, words []string) bool {
	last := name[len(name)-1] // it rules out most words without a call
	return slices.ContainsFunc(words, func(word string) bool { return word[len(word)-1] == last && bytes.HasSuffix(name, []byte(word)) })
}

func containsAny(name []byte, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return len(word) <= len(name) && bytes.Contains(name, []byte(word)) })
}
