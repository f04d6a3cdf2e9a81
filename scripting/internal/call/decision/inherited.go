package decision

import (
	"cmp"
	"slices"
	"strings"
)

// InheritProtection gives d the edits by which a decision that it replaces protects the response, except for the
// headers that d edits itself. Other edits, such as immutable for an asset, are not meant for its response.
func (d *Decision) InheritProtection(before *Decision) {
	d.Privacy = cmp.Or(d.Privacy, before.Privacy)
	var headers []HeaderEdit
	var edits ResponseEdits
	for _, h := range before.ResponseHeaders {
		switch e, ok := d.inherited(ResponseEdit{Action: Set, Name: h.Name, Values: h.Values}); {
		case ok && e.Action == Set: // these also apply to the proxy's own errors
			headers = append(headers, h)
		case ok:
			edits = append(edits, e)
		}
	}
	for _, e := range before.ResponseEdits {
		if e, ok := d.inherited(e); ok {
			edits = append(edits, e)
		}
	}
	if headers != nil {
		d.ResponseHeaders = append(headers, d.ResponseHeaders...)
	}
	if edits != nil {
		d.ResponseEdits = append(edits, d.ResponseEdits...)
	}
}

// inherited returns the part of an edit that d inherits, and false if there is none. A list gains the values, and
// keeps those that the new response has.
func (d *Decision) inherited(e ResponseEdit) (ResponseEdit, bool) {
	switch {
	case d.editsHeader(e.Name):
		return e, false
	case isNamed(e.Name, "Access-Control-*"), strings.EqualFold(e.Name, "Strict-Transport-Security"):
		return e, true
	case isCacheControl(e.Name):
		e.Values = slices.DeleteFunc(directivesOf(strings.Join(e.Values, ",")), func(directive string) bool {
			return !isNamedAny("private", "no-store")(directive)
		})
	case strings.EqualFold(e.Name, "Vary"):
		e.Values = directivesOf(strings.Join(e.Values, ","))
	default:
		return e, false
	}
	if e.Action == Set {
		e.Action = Append
	}
	return e, len(e.Values) > 0
}

// editsHeader reports whether a decision says anything about a header of the response.
func (d *Decision) editsHeader(name string) bool {
	return d.Respond != nil && fields(d.Respond.Header).last(name) >= 0 ||
		slices.ContainsFunc(d.ResponseHeaders, func(e HeaderEdit) bool { return strings.EqualFold(e.Name, name) }) ||
		slices.ContainsFunc(d.ResponseEdits, func(e ResponseEdit) bool { return isNamed(name, e.Name) })
}
