package cause

import "regexp"

// bareRefused matches the reason "refused", alone or in a list of reasons. The dashboard's format.js has
// the same pattern.
var bareRefused = regexp.MustCompile(`(^|: |\(|then )refused($|[,;)])`)

// SpellOut returns a text with reasons as people read it: "refused" becomes "connection refused". JSON and
// log fields keep the short form, which programs may compare.
func SpellOut(text string) string {
	return bareRefused.ReplaceAllString(text, "${1}connection refused$2")
}
