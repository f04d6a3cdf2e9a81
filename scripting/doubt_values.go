package scripting

import (
	"strings"

	"outrider/scripting/internal/engine/jsvalue"
)

// valueDoubts returns the other meanings of the headers, cookies and parameters that a decision has read.
func valueDoubts(base *verdict) (doubts []doubt) {
	if m := base.meaning; base.seen.repeated && forwards(&base.Decision) {
		m.lastValues = true
		doubts = append(doubts, doubt{m, refusal{RuleAmbiguousValue, "a parameter has several values, and the script refuses the last one",
			"if the app takes the first value, read it with req.query.getAll(name)[0]"}})
	}
	if m := base.meaning; base.seen.inherited {
		m.unknownKey = true
		doubts = append(doubts, doubt{m, refusal{RuleAmbiguousValue, "a value passes only because every JavaScript object has a key of that name",
			"if that is the name of a real entry, rename it"}})
	}
	return doubts
}

// parameter returns what the script gets for the first value of a parameter. PHP, Django and Rails take the last one.
func (rt *runtime) parameter(first, last string) string {
	if first != last && rt.script.options.Guard {
		if rt.seen.repeated = true; rt.again.meaning.lastValues {
			return rt.value(last)
		}
	}
	return rt.value(first)
}

// value returns what the script gets for a text of the client. Any object seems to have the key constructor, so
// the other meaning of such a word is one that differs by a letter. That still passes a search or a pattern.
func (rt *runtime) value(sent string) string {
	if !rt.script.options.Guard {
		return sent
	}
	altered := sent
	for start, end := 0, 0; start < len(sent); start = end + 1 {
		for end = start; end < len(sent) && !endsWord(sent[end]); end++ {
		}
		if !isInheritedWord(sent[start:end]) {
			continue
		}
		if rt.seen.inherited = true; rt.again.meaning.unknownKey {
			at := start + alteredLetter
			altered = altered[:at] + string(rune('Q'|sent[at]&lowerCase)) + altered[at+1:]
		}
	}
	return altered
}

const (
	alteredLetter = 3 // its index in the word
	lowerCase     = 'a' - 'A'
)

// endsWord reports whether scripts split a value at a byte, as they do with "Bearer key" or the header Cookie.
func endsWord(c byte) bool { return c <= '=' && (c <= ' ' || c == ',' || c == ';' || c == '=') }

// isInheritedWord ignores letter case, which a script may change before it looks the word up.
func isInheritedWord(word string) bool {
	for _, inherited := range &jsvalue.Inherited {
		if len(word) == len(inherited) && strings.EqualFold(word, inherited) {
			return true
		}
	}
	return false
}

// withoutAlteredWords undoes the changes of [runtime.value] in a text that the script has built.
func withoutAlteredWords(text string) string {
	restored := []byte(text)
	for at := alteredLetter; at < len(text); at++ {
		if text[at]|lowerCase != 'q' {
			continue
		}
		for _, word := range &jsvalue.Inherited {
			if rest := text[at+1:]; strings.EqualFold(text[at-alteredLetter:at], word[:alteredLetter]) &&
				strings.EqualFold(rest[:min(len(rest), len(word)-alteredLetter-1)], word[alteredLetter+1:]) {
				restored[at] = word[alteredLetter]&^lowerCase | text[at]&lowerCase
			}
		}
	}
	return string(restored)
}
