package proxy

import (
	"net/http"
	"slices"
	"strings"

	"outrider/sidecar/internal/wire/http1"
)

// editFields applies the decision's edits to the fields at the end of a response head, from start on.
func (x *forwarding) editFields(head []byte, start, status int) []byte {
	edit := x.decision.EditResponse
	if status == http.StatusNotModified && x.decision.EditNotModified != nil && !x.describeResponse().allFields {
		edit = x.decision.EditNotModified
	}
	if edit == nil {
		return head
	}
	x.unedited = splitFields(head[start:])
	return appendPairs(head[:start], x.editedFields(edit, status, x.unedited))
}

// editsReplace reports whether the decision's edits would have set or removed a field of this name in the response head.
func (x *forwarding) editsReplace(name []byte) bool {
	if x.decision.EditResponse == nil {
		return false
	}
	probe := [2]string{string(name), "probe"}
	edited := x.editedFields(x.decision.EditResponse, x.resp.Status, append(slices.Clip(x.unedited), probe))
	return !slices.ContainsFunc(edited, func(f [2]string) bool { return f[0] == probe[0] && strings.HasPrefix(f[1], probe[1]) })
}

// editFaultFields is editFields for a response of the proxy itself, whose content the router cannot
// describe: see appendFaultFields.
func (x *routed) editFaultFields(head []byte, start, status int) []byte {
	if x.decision.EditResponse == nil {
		return head
	}
	ofContent := func(f [2]string) bool { return describesContent(HeaderEdit{Name: f[0], Values: f[1:]}) }
	own := splitFields(head[start:])
	edited := slices.DeleteFunc(x.editedFields(x.decision.EditResponse, status, own), ofContent)
	own = slices.DeleteFunc(own, func(f [2]string) bool { return !ofContent(f) })
	return appendPairs(head[:start], append(own, edited...))
}

// A responseEditor is a Decision.EditResponse.
type responseEditor = func(status int, header [][2]string, host string) [][2]string

// editedFields returns the router's fields, except new ones that could break the framing of the message.
func (x *routed) editedFields(edit responseEditor, status int, fields [][2]string) [][2]string {
	edited := edit(status, fields, string(x.req.Authority.Of(x.head)))
	return slices.DeleteFunc(slices.Clone(edited), func(f [2]string) bool {
		return !http1.IsToken(f[0]) || !http1.IsValue(f[1]) || http1.HopByHop(f[0]) && !slices.Contains(fields, f)
	})
}

// splitFields returns the names and values in valid field lines.
func splitFields(lines []byte) (fields [][2]string) {
	for line := range strings.Lines(string(lines)) {
		name, value, _ := strings.Cut(line, ":")
		fields = append(fields, [2]string{name, strings.Trim(value, " \t\r\n")})
	}
	return fields
}

func appendPairs(dst []byte, fields [][2]string) []byte {
	for _, f := range fields {
		dst = append(dst, f[0]+": "+f[1]+"\r\n"...)
	}
	return dst
}

const cacheControl = "Cache-Control"

// markProvisional keeps caches from reusing a response that may soon be outdated. It yields to a Cache-Control
// among the edited fields, which begin at start.
func markProvisional(head []byte, start int) []byte {
	if hasField(splitFields(head[start:]), cacheControl) {
		return head
	}
	return append(head, cacheControl+": no-cache\r\n"...)
}

// markPrivate adds private to the Cache-Control among the fields that begin at start. It writes one line, since some
// caches read only one.
func markPrivate(head []byte, start, status int) []byte {
	var others [][2]string
	var directives []string
	for _, f := range splitFields(head[start:]) {
		if !strings.EqualFold(f[0], cacheControl) {
			others = append(others, f)
			continue
		}
		for directive := range http1.Tokens([]byte(f[1])) {
			directives = append(directives, string(directive))
		}
	}
	if directives == nil && status == http.StatusNotModified {
		directives = append(directives, "no-cache") // the field replaces a stored one, which may have said so
	}
	if !slices.Contains(directives, "private") {
		directives = append(directives, "private")
	}
	return appendPairs(head[:start], append(others, [2]string{cacheControl, strings.Join(directives, ", ")}))
}
