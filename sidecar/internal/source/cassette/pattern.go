package cassette

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"outrider/sidecar/internal/source/cassette/redact"
)

// A placeholder that has no name, such as one in a path, stands for its value, which the file does not have. So a
// request must have a known credential in that place, and the same one throughout a run. In two cases the sidecar
// cannot know it, and the first value of the run takes the place: CI has a dummy for a key, or the client knows by
// itself what a response has issued.

// fits reports whether a request equals that of an entry, with other values in place of those placeholders.
// The caller holds mu.
func (c *Cassette) fits(e *entry, l *lookup) bool {
	issued := c.index.issuesAll(e.carries)
	if e.isOlder() {
		values, matches := e.match(e.formOf(l).text, issued)
		return matches && (!issued || e.mayHaveHad(values))
	}
	unknown, matches := c.rules.unknownValues(e, l)
	if !matches || len(unknown) == 0 {
		return matches
	}
	if issued {
		return e.mayHaveHad(unknown)
	}
	return e.acceptsDummy && c.options.Mode == Play && !strings.ContainsAny(strings.Join(unknown, ""), `/"&`)
}

// bind notes the first caller of an entry, and the values that take the place of its placeholders. The caller of
// this method holds mu.
func (c *Cassette) bind(e *entry, l *lookup) {
	if _, known := c.progress.callers[e.digest]; !known {
		c.progress.callers[e.digest] = l.caller()
	}
	if len(e.carries) == 0 || e.isOlder() || len(l.asSent().masked.Placeholders) > 0 {
		return
	}
	if values, matches := e.valuesIn(l); matches && c.progress.standIns[fmt.Sprint(e.carries)] == nil {
		c.progress.standIns[fmt.Sprint(e.carries)] = cloneAll(decodeAll(values))
	}
}

// hasOtherValues reports whether the placeholders of an entry stand for other values than those of a request.
// The caller holds mu.
func (c *Cassette) hasOtherValues(e *entry, l *lookup) bool {
	first := c.progress.standIns[fmt.Sprint(e.carries)]
	if first == nil {
		return false
	}
	values, matches := e.valuesIn(l)
	return matches && !slices.Contains(values, redact.Wildcard) && !slices.Equal(first, decodeAll(values))
}

// valuesIn is match for a request, which may have a dummy for a long key in its query.
func (e *entry) valuesIn(l *lookup) (values []string, matches bool) {
	if values, matches = e.match(l.asSent().text, true); matches {
		return values, true
	}
	return e.match(l.asVersion2().text, true)
}

// decodeAll removes the escapes of paths, queries and JSON, in place.
func decodeAll(values []string) []string {
	for i, value := range values {
		values[i] = strings.ReplaceAll(slices.MinFunc(readingsOf(value), func(a, b string) int { return len(a) - len(b) }), "+", " ")
	}
	return values
}

// unknownValues returns the values that a request has in place of the placeholders of an entry, and that are no
// credentials. It returns false if the request differs elsewhere.
func (r *rules) unknownValues(e *entry, l *lookup) (unknown []string, matches bool) {
	unknown, matches = e.valuesIn(l)
	isKnown := func(value string) bool {
		return value == redact.Wildcard || r.vault.Knows(value) || slices.Contains(l.credentials.Values, value) || slices.Contains(l.credentials.Users, value)
	}
	return slices.DeleteFunc(unknown, func(value string) bool { return slices.ContainsFunc(readingsOf(value), isKnown) }), matches
}

// acceptsDummy returns entry.acceptsDummy for the redacted form of a request. A key that the request also has
// under a name needs no exception, because its dummy is there too.
func (r *rules) acceptsDummy(redacted *Request, l *lookup) bool {
	q := r.question(redacted, r.names)
	if len(q.masked.Placeholders) == 0 || shared(q.masked.Placeholders, redact.Placeholders(flatten("", redacted.Header, nil))) == len(q.masked.Placeholders) {
		return false
	}
	return q.key() == r.keyWithVariables(l)
}

// keyWithVariables returns the key of a request for a sidecar that knows no secrets but the variables.
func (r *rules) keyWithVariables(l *lookup) string {
	return r.question(l.request.filtered(r.secrets.variables.Replace(r.names, 0)), r.names).key()
}

// mayHaveHad reports whether values may be those that an earlier run has replaced in a request.
func (e *entry) mayHaveHad(values []string) bool {
	return e.started.IsZero() && !slices.ContainsFunc(values, func(value string) bool {
		return !slices.ContainsFunc(readingsOf(value), func(reading string) bool { return redact.MayBecome(reading, e.sizes) })
	})
}

// isGuess reports whether an entry answers because of mayHaveHad.
func (x *index) isGuess(e *entry, l *lookup) bool {
	return x.issuesAll(e.carries) && !slices.ContainsFunc(l.forms, func(form func() *question) bool { return form().key() == e.key })
}

// readingsOf returns what a part of a compared text may mean.
func readingsOf(value string) []string {
	all := []string{value, redact.Unescape(value)}
	if inJSON, err := strconv.Unquote(`"` + value + `"`); err == nil {
		all = append(all, inJSON)
	}
	return all
}

// match reports whether a compared text fits the pattern, and returns the values in place of its credentials.
// A credential stands for one value, or one segment of the path; with anyText, it may contain their separators.
func (e *entry) match(text string, anyText bool) (values []string, matches bool) {
	if e.pattern == nil {
		return nil, false
	}
	pathEnd := strings.Index(text, partEnd)
	rest, ok := strings.CutPrefix(text, e.pattern[0])
	if !ok {
		return nil, false
	}
	for i, part := range e.pattern[1:] {
		at := strings.Index(rest, part)
		if i == len(e.pattern)-2 {
			at = len(rest) - len(part)
		}
		if at < 0 || !strings.HasPrefix(rest[at:], part) || strings.Contains(rest[:at], partEnd) {
			return nil, false
		}
		isSegment, separators := len(text)-len(rest) <= pathEnd && !e.version1, `"&`
		if isSegment {
			separators = "/"
		}
		if isSegment && at == 0 || !anyText && strings.ContainsAny(rest[:at], separators) {
			return nil, false
		}
		values, rest = append(values, rest[:at]), rest[at+len(part):]
	}
	return values, true
}
