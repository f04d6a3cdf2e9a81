package redact

import (
	"slices"
	"strings"
)

// HasPathToken reports whether a text has the path of a bot or webhook with a real token.
func (n Names) HasPathToken(text string) bool {
	var found Masked
	n.Inspect(&found).pathTokens(text)
	return found.hasKey()
}

// HasKey reports whether a request header that [Names.EndsLikeKey] has a real key.
func (n Names) HasKey(name, value string) bool {
	var found Masked
	if n.EndsLikeKey(name) {
		n.Inspect(&found).RequestField(name, value)
	}
	return found.hasKey()
}

// hasKey reports whether a value is neither a placeholder, nor an id, nor crossed out by hand.
func (m *Masked) hasKey() bool {
	return slices.ContainsFunc(m.Real(), func(value string) bool {
		return !mayBeID(value) && !strings.Contains(strings.ToLower(value), version1Mask)
	})
}
