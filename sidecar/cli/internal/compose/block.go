package compose

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
)

// block returns a value as YAML that begins on a new line, each line with the margin
// before it; a scalar stays on the line of its key. Every text that YAML 1.1 could read as
// another type, such as 25:25 or no, gets quotes.
func block(value any, margin string) string {
	var text strings.Builder
	switch value := value.(type) {
	case mapping:
		if len(value) == 0 {
			return " {}"
		}
		for _, item := range value {
			text.WriteString("\n" + margin + scalar(item.key) + ":" + block(item.value, margin+"  "))
		}
	case []any:
		if len(value) == 0 {
			return " []"
		}
		for _, item := range value {
			text.WriteString("\n" + margin + "-" + element(item, margin+"  "))
		}
	case nil:
	default:
		return " " + scalar(value)
	}
	return text.String()
}

// element returns an item of a list; its first line follows the dash.
func element(item any, margin string) string {
	return " " + strings.TrimPrefix(strings.TrimPrefix(block(item, margin), "\n"+margin), " ")
}

var (
	plain = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)
	word  = regexp.MustCompile(`(?i)^(y|n|yes|no|on|off|true|false|null)$`)
)

func scalar(value any) string {
	text, ok := value.(string)
	if !ok {
		return fmt.Sprint(value)
	}
	if plain.MatchString(text) && !word.MatchString(text) {
		return text
	}
	return quote(text)
}

func quote(text string) string {
	var quoted strings.Builder // JSON strings are valid YAML
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // of a string: never fails
	return strings.TrimSuffix(quoted.String(), "\n")
}

// quoteList returns a list on one line, as a variable of the sidecar takes it.
func quoteList(words []string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, quote(word))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
