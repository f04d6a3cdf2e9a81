package decision

import (
	"fmt"
	"slices"
	"strings"

	"outrider/scripting/internal/engine/jsvalue"
)

// Privacy says whether shared caches may keep a response.
type Privacy uint8

// The values of the key private.
const (
	AsItIs     Privacy = iota // the response's own headers decide, unless a stranger would not get it
	Private                   // they may not
	NotPrivate                // its own headers decide in any case
)

const cacheControl = "Cache-Control"

func readPrivacy(v jsvalue.Value) (Privacy, error) {
	switch {
	case v.IsNothing(), v.IsUnknown():
		return AsItIs, nil
	case v.Kind != jsvalue.KindBoolean:
		return AsItIs, fmt.Errorf("private is %s; expected true or false", v.Describe())
	case v.Truthy():
		return Private, nil
	}
	return NotPrivate, nil
}

// Edits returns ResponseEdits, and after them the edit that makes the response private.
func (d *Decision) Edits() ResponseEdits {
	if d.Privacy != Private {
		return d.ResponseEdits
	}
	return append(slices.Clip(d.ResponseEdits), ResponseEdit{Action: keepPrivate})
}

// private returns the headers with the directive private, and without anything that outranks it in a shared cache.
func (all fields) private() fields {
	var directives []string
	kept := all[:0]
	for _, f := range all {
		switch name := f[0]; {
		case strings.EqualFold(name, cacheControl):
			directives = append(directives, slices.DeleteFunc(directivesOf(f[1]), isNamedAny("public", "s-maxage", "private"))...)
		case strings.EqualFold(name, "Surrogate-Control"):
			surrogate := directivesOf(f[1])
			if i := slices.IndexFunc(surrogate, isNamedAny("content")); i >= 0 { // it turns on edge side includes
				kept = append(kept, [2]string{name, surrogate[i] + ", no-store"})
			}
		case !isCacheControl(name) && !strings.EqualFold(name, "X-Accel-Expires") && !strings.EqualFold(name, "Edge-Control"):
			kept = append(kept, f)
		}
	}
	return append(kept, [2]string{cacheControl, strings.Join(append(directives, "private"), ", ")})
}

// isCacheControl reports whether a header is Cache-Control, or its form for a CDN (RFC 9213).
func isCacheControl(name string) bool {
	return strings.EqualFold(name[max(len(name)-len(cacheControl), 0):], cacheControl)
}

// directivesOf splits a list at the commas outside quotes.
func directivesOf(value string) (directives []string) {
	start, quoted := 0, false
	for i, c := range value + "," {
		if quoted = quoted != (c == '"'); c == ',' && (!quoted || i == len(value)) {
			if part := strings.TrimSpace(value[start:i]); part != "" {
				directives = append(directives, part)
			}
			start = i + 1
		}
	}
	return directives
}

// isNamedAny returns a function that reports whether a directive has one of the names, with or without a value.
func isNamedAny(names ...string) func(directive string) bool {
	return func(directive string) bool {
		name, _, _ := strings.Cut(directive, "=")
		return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(strings.TrimSpace(name), n) })
	}
}
