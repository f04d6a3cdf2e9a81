package redact

import "strings"

// Hide returns a filter for logs and messages. It replaces credentials, and all values in the vault,
// by one word.
func (v *Vault) Hide(n Names) Filter { return Filter{names: n, by: hider{v}} }

// Member filters the value of a name such as customer.ssn or customer[ssn], of which each part counts.
func (f Filter) Member(name, value string) string {
	of := f.names.role(name)
	for part := range strings.FieldsFuncSeq(name, func(r rune) bool { return strings.ContainsRune(".[]", r) }) {
		of = max(of, f.names.role(part))
	}
	return f.value(of, value)
}

// HideValues replaces each spelling of the vault's values in a text by that word.
func (v *Vault) HideValues(text string) string {
	return v.replaceAll(text, v.listedSpellings(), func(_, _ string) string { return mask })
}

type hider struct{ vault *Vault }

func (hider) named(string, bool) string { return mask }

func (hider) token(string, bool) string { return mask }

func (h hider) search(text string, _ bool) string { return h.vault.HideValues(text) }

func (h hider) spanning(text, _ string) string { return h.search(text, false) }
