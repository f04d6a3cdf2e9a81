package decision

import (
	"cmp"
	"slices"
	"strings"
)

// A ResponseEdit changes the headers of a response in a way that depends on that response.
type ResponseEdit struct {
	Statuses     []ResponseClass // to which it applies; nil means all
	ContentTypes []string        // prefixes of the Content-Type to which it applies, in lower case; "" matches its absence; nil means all
	Action       Action
	Name         string   // of the header; "" if the action implies it
	From         string   // the prefix or the domain to replace
	Values       []string // of the header, or the one replacement
	SameTable    bool     // it belongs to the table of replacements of the edit before it

	referer string // of the request; see ResponseEdits.For
}

// An Action says what a [ResponseEdit] does.
type Action uint8

// Actions, in the order in which those of one object apply: what the script adds is not rewritten.
const (
	Remove Action = iota
	ReplaceLocation
	ReplaceCookiePath
	ReplaceCookieDomain
	SetCookieAttributes
	Set
	SetDefault
	Append
	actionCount

	keepPrivate // follows from Decision.Privacy, and has no key
)

// String returns the key of the action in a script.
func (a Action) String() string { return ResponseEditKeys[a] }

// String describes an edit, such as "if 5xx: set Cache-Control: no-store".
func (e *ResponseEdit) String() string {
	var statuses, types, conditions []string
	for _, status := range e.Statuses {
		statuses = append(statuses, status.String())
	}
	for _, prefix := range e.ContentTypes {
		types = append(types, cmp.Or(prefix, "no Content-Type"))
	}
	for _, alternatives := range [][]string{statuses, types} {
		if alternatives != nil {
			conditions = append(conditions, strings.Join(alternatives, " or "))
		}
	}
	text := strings.Join(strings.Fields(e.Action.String()+" "+e.Name+" "+e.From), " ")
	if values := strings.Join(e.Values, ", "); values != "" {
		text += e.separator() + values
	}
	if conditions == nil {
		return text
	}
	return "if " + strings.Join(conditions, " and ") + ": " + text
}

func (e *ResponseEdit) separator() string {
	switch {
	case e.From != "":
		return " -> "
	case e.Name != "":
		return ": "
	}
	return " "
}

// ResponseEdits are the edits of one decision, in their order.
type ResponseEdits []ResponseEdit

// Apply returns the names and values of a response's headers after the edits. host is the Host of the
// client's request. Conditions see the response as it was before the first edit. header is not changed.
func (all ResponseEdits) Apply(status int, header [][2]string, host string) [][2]string {
	contentType := ""
	if i := fields(header).last("Content-Type"); i >= 0 {
		contentType = strings.ToLower(header[i][1])
	}
	edited := fields(slices.Clone(header))
	for len(all) > 0 {
		table := all[:all.tableLength()]
		if all = all[len(table):]; table[0].appliesTo(status, contentType) {
			edited = table.change(edited, host)
		}
	}
	return edited
}

// ApplyToNotModified is Apply for a backend's 304, whose headers replace those that a cache has stored (RFC 9111,
// 3.2). Many backends leave Vary and Cache-Control out of it. Such a list stays absent if it would consist only
// of appended values, unless their edit names that status.
func (all ResponseEdits) ApplyToNotModified(status int, header [][2]string, host string) [][2]string {
	deliberate := slices.DeleteFunc(slices.Clone(all), func(e ResponseEdit) bool {
		return (e.Action == Append || e.Action == keepPrivate) && !slices.Contains(e.Statuses, ResponseClass(status))
	})
	edited, unappended := fields(all.Apply(status, header, host)), fields(deliberate.Apply(status, header, host))
	for _, name := range [...]string{"Vary", "Cache-Control"} {
		if fields(header).last(name) < 0 && unappended.last(name) < 0 {
			edited = edited.without(name)
		}
	}
	return edited
}

// tableLength returns the number of edits at the start that form one table of replacements, of which
// only one applies to a value. Any other edit stands alone.
func (all ResponseEdits) tableLength() int {
	n := 1
	for n < len(all) && all[n].SameTable {
		n++
	}
	return n
}

func (e *ResponseEdit) appliesTo(status int, contentType string) bool {
	return (e.Statuses == nil || slices.Contains(e.Statuses, ResponseClass(status)) || slices.Contains(e.Statuses, ResponseClass(status/100))) &&
		(e.ContentTypes == nil || slices.ContainsFunc(e.ContentTypes, func(prefix string) bool {
			return prefix == contentType || prefix != "" && strings.HasPrefix(contentType, prefix)
		}))
}

// change applies one edit, or one table of replacements.
func (all ResponseEdits) change(header fields, host string) fields {
	switch e := &all[0]; e.Action {
	case Remove:
		return header.without(e.Name)
	case ReplaceLocation:
		for _, name := range []string{"Location", "Content-Location"} {
			header.rewrite(name, func(url string) string { return all.replaceLocation(url, host) })
		}
		header.rewrite("Refresh", func(refresh string) string { return all.replaceRefresh(refresh, host) })
	case ReplaceCookiePath:
		header.rewrite(setCookie, all.replaceCookiePath)
	case ReplaceCookieDomain:
		header.rewrite(setCookie, func(cookie string) string { return rewriteAttribute(cookie, "Domain", all.replaceDomain) })
	case SetCookieAttributes:
		header.rewrite(setCookie, func(cookie string) string { return withAttributes(cookie, e.Values[0]) })
	case Set:
		return header.set(e.Name, e.Values)
	case SetDefault:
		if header.last(e.Name) < 0 {
			return header.add(e.Name, e.Values)
		}
	case Append:
		return header.extend(e.Name, e.Values)
	case keepPrivate:
		return header.private()
	}
	return header
}

// EditResponse returns the headers that the client gets for those of a backend or of Respond: after
// ResponseHeaders, and then [Decision.Edits].
func (d *Decision) EditResponse(status int, header [][2]string, host string) [][2]string {
	edited := fields(slices.Clone(header))
	for _, e := range d.ResponseHeaders {
		edited = edited.set(e.Name, e.Values)
	}
	return d.Edits().Apply(status, edited, host)
}

// fields are the names and values of a message's headers.
type fields [][2]string

const setCookie = "Set-Cookie"

// last returns the position of the last field with a name, or -1.
func (all fields) last(name string) int {
	for i, f := range slices.Backward(all) {
		if strings.EqualFold(f[0], name) {
			return i
		}
	}
	return -1
}

// without removes the fields that [isNamed] selects.
func (all fields) without(name string) fields {
	return slices.DeleteFunc(all, func(f [2]string) bool { return isNamed(f[0], name) })
}

// isNamed reports whether a header has a name, or a prefix that is followed by a star.
func isNamed(header, name string) bool {
	prefix, isPrefix := strings.CutSuffix(name, "*")
	return strings.EqualFold(header, name) || isPrefix && len(header) >= len(prefix) && strings.EqualFold(header[:len(prefix)], prefix)
}

func (all fields) add(name string, values []string) fields {
	for _, value := range values {
		all = append(all, [2]string{name, value})
	}
	return all
}

// set does what a [HeaderEdit] does.
func (all fields) set(name string, values []string) fields {
	if values == nil || !strings.EqualFold(name, setCookie) {
		all = slices.DeleteFunc(all, func(f [2]string) bool { return strings.EqualFold(f[0], name) })
	}
	return all.add(name, values)
}

// extend adds the values that a list lacks to its last line, since some caches read only one line.
// Cookies are no list (RFC 9110 section 5.3).
func (all fields) extend(name string, values []string) fields {
	for _, value := range values {
		switch i := all.last(name); {
		case i < 0 || strings.EqualFold(name, setCookie):
			all = append(all, [2]string{name, value})
		case all[i][1] == "":
			all[i][1] = value
		case !all.lists(name, value):
			all[i][1] += ", " + value
		}
	}
	return all
}

func (all fields) lists(name, item string) bool {
	return slices.ContainsFunc(all, func(f [2]string) bool {
		return strings.EqualFold(f[0], name) &&
			slices.ContainsFunc(strings.Split(f[1], ","), func(s string) bool { return strings.EqualFold(strings.TrimSpace(s), item) })
	})
}

func (all fields) rewrite(name string, change func(value string) string) {
	for i := range all {
		if strings.EqualFold(all[i][0], name) {
			all[i][1] = change(all[i][1])
		}
	}
}
