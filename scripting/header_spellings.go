package scripting

import (
	"slices"
	"strings"

	"outrider/scripting/internal/call/decision"
)

// shadowedHeaders returns the headers that a guard has read, and that the client has also sent with underscores in place
// of hyphens. CGI and WSGI servers would give the app that unchecked value. Each has what the client sent under the
// name that was read.
func (v *view) shadowedHeaders() (shadowed []HeaderEdit) {
	if len(v.headers) == 0 && len(v.tokenHeaders) == 0 || !v.current().MayHaveUnderscores() {
		return nil
	}
	r, read := v.current(), slices.Clone(v.tokenHeaders)
	for _, h := range v.headers {
		read = append(read, h.name)
	}
	for _, sent := range r.HeaderNames() {
		if !strings.Contains(sent, "_") || slices.ContainsFunc(read, func(name string) bool { return strings.EqualFold(name, sent) }) {
			continue
		}
		if i := slices.IndexFunc(read, func(name string) bool { return decision.IsSpellingOf(name, sent) }); i >= 0 {
			edit := HeaderEdit{Name: read[i]}
			if value, found := r.Header(edit.Name); found {
				edit.Values = []string{value}
			}
			shadowed = append(shadowed, edit)
		}
	}
	return shadowed
}
