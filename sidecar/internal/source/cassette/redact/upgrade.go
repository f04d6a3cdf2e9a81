package redact

import "strings"

// This file knows how versions 1 and 2 of the format have replaced credentials, so that their entries still play.

// Version 1 of the format has replaced each character of a credential by x, or by 1 in a number.
// From this length on, a run of x stands for a credential wherever it occurs.
const version1Mask = "xxxxxxxx"

// Version1 returns the names by which version 1 has replaced values. They have fewer exceptions.
func (n Names) Version1() Names {
	n.version1 = true
	return n.Version2()
}

// Version2 returns the names by which version 2 has replaced values: also true, false and a short key, but no
// tokens in paths.
func (n Names) Version2() Names {
	n.version2 = true
	return n
}

// IsVersion1 reports whether the value of a credential is a placeholder of version 1.
func IsVersion1(value string) bool {
	return value != "" && (strings.Trim(value, "x") == "" || strings.Trim(value, "1") == "")
}

// SplitVersion1 returns the texts around the placeholders of version 1, and the length of each
// placeholder.
func SplitVersion1(text string) (around []string, lengths []int) {
	for {
		before, after, found := strings.Cut(text, version1Mask)
		if around = append(around, before); !found {
			return around, lengths
		}
		text = strings.TrimLeft(after, "x")
		lengths = append(lengths, len(version1Mask)+len(after)-len(text))
	}
}

// ReplaceOutsideBase64 is Replace for a lookup among the entries whose base64 was not decoded.
func (v *Vault) ReplaceOutsideBase64(n Names) Filter {
	return Filter{names: n, by: numberer{vault: v, names: n}}
}

// partlyReplacedToken begins a token of a GitHub app whose entry has kept the rest of the JWT.
const partlyReplacedToken = "ghs_" + Wildcard
