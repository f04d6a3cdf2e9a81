package redact

import "strings"

const (
	// mask takes the place of a value whose name keeps it out of comparisons.
	mask = textMark
	// Wildcard takes the place of a credential without such a name, such as one in a path.
	Wildcard = textMark + "00000000"
)

// Masked lists what a filter has left out of a comparison.
type Masked struct {
	Values       []string // credentials, found by their name or form
	Placeholders []int    // numbers of the placeholders in other places
	Named        []Named  // the values that have a name in a query or a body
	Users        []string // the names in Basic authentication
	Overwritten  bool     // there is a placeholder inside base64

	local []string // those items of Values that are replaced only where they were found
}

// Named is a credential with its name.
type Named struct{ Name, Value string }

// Mask returns a filter after which requests are equal if they differ only in credentials and in
// ignored values. It adds the credentials to found.
func (n Names) Mask(found *Masked) Filter {
	n.comparing = true
	if n.version1 {
		return Filter{names: n, found: found, by: masker{found, version1Mask}}
	}
	return Filter{names: n, found: found, by: masker{found, Wildcard}}
}

// Inspect returns a filter that adds all credentials to found, ignored ones too.
func (n Names) Inspect(found *Masked) Filter {
	return Filter{names: n, found: found, by: masker{found, Wildcard}}
}

// Real returns the values that are certainly not placeholders.
func (m *Masked) Real() (values []string) {
	for _, v := range m.Values {
		if !hasMark(v) && !isDigits(v) && !IsVersion1(v) {
			values = append(values, v)
		}
	}
	return values
}

type masker struct {
	found    *Masked
	forToken string
}

func (m masker) named(value string, _ bool) string {
	m.found.Values = append(m.found.Values, value)
	return mask
}

func (m masker) token(value string, _ bool) string {
	m.found.Values = append(m.found.Values, value)
	if strings.HasPrefix(value, partlyReplacedToken) {
		return partlyReplacedToken
	}
	return m.forToken
}

func (m masker) search(text string, _ bool) string {
	for _, number := range Placeholders(text) {
		if number != 0 {
			m.found.Placeholders = append(m.found.Placeholders, number)
		}
	}
	text, overwritten := withoutEncodedLengths(WithoutNumbers(text))
	m.found.Overwritten = m.found.Overwritten || overwritten
	return text
}

func (masker) spanning(text, _ string) string { return text }
