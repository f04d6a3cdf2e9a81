package compose

import (
	"fmt"
	"slices"
	"strings"
)

// A value of a compose file is a mapping, a []any, a string, a literal, an inserted or nil. Strings are kept as
// written, with their references to variables.

// mapping is a YAML mapping in the order of its file.
type mapping []entry

type entry struct {
	key   string
	value any
	tag   string // !reset or !override
	at    string // file:line

	writtenKey string // the item of a list from which the key comes, if that has a variable
}

// inserted is a text that contains the value of a variable. It may be a secret, and is never written.
type inserted string

// literal is a number or a boolean, as written.
type literal string

func (m mapping) index(key string) int {
	return slices.IndexFunc(m, func(e entry) bool { return e.key == key })
}

func (m mapping) has(key string) bool { return m.index(key) >= 0 }

// get follows the keys, and returns nil if one is missing.
func (m mapping) get(key string, further ...string) any {
	i := m.index(key)
	switch {
	case i < 0:
		return nil
	case len(further) > 0:
		return m.section(key).get(further[0], further[1:]...)
	}
	return m[i].value
}

func (m mapping) section(key string) mapping {
	section, _ := m.get(key).(mapping)
	return section
}

// with returns a copy in which the key has this value.
func (m mapping) with(key string, value any) mapping {
	return m.put(entry{key: key, value: value})
}

func (m mapping) put(e entry) mapping {
	m = slices.Clone(m)
	if i := m.index(e.key); i >= 0 {
		m[i] = e
		return m
	}
	return append(m, e)
}

func (m mapping) without(key string) mapping {
	return slices.DeleteFunc(slices.Clone(m), func(e entry) bool { return e.key == key })
}

func (m mapping) keys() []string {
	var keys []string
	for _, e := range m {
		keys = append(keys, e.key)
	}
	return keys
}

// items returns the items of a list; any other value but nil is a list of one.
func items(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}

// textOf returns a scalar as written, and "" for nil.
func textOf(value any) string {
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

// scalars returns all scalars in a value, without the keys.
func scalars(value any) []string {
	var all []string
	switch value := value.(type) {
	case nil:
	case mapping:
		for _, e := range value {
			all = append(all, scalars(e.value)...)
		}
	case []any:
		for _, item := range value {
			all = append(all, scalars(item)...)
		}
	default:
		all = []string{textOf(value)}
	}
	return all
}

// isTrue and isFalse report whether a text is one of compose's words for that boolean.
func isTrue(text string) bool {
	return slices.Contains([]string{"true", "yes", "y", "on"}, strings.ToLower(text))
}

func isFalse(text string) bool {
	return slices.Contains([]string{"false", "no", "n", "off"}, strings.ToLower(text))
}
