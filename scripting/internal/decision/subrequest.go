package decision

import (
	"fmt"
	"slices"
	"strings"

	"outrider/scripting/internal/jsvalue"
)

// ReadSubrequestHeaders reads the headers of ctx.ask, which may begin with a copy of req.headers. It omits
// those without a value and those that cannot be passed on. Of several spellings of a name, one counts.
func ReadSubrequestHeaders(v jsvalue.Value) (headers [][2]string, err error) {
	if v.IsNothing() {
		return nil, nil
	}
	table, err := readHeaderTable(v, "an object such as { ...req.headers, 'X-Name': 'value' }")
	if err != nil {
		return nil, fmt.Errorf("headers %w", err)
	}
	edits, err := readEdits("headers", &table, false, func(name string) bool { return canBePassedOn(name) && !isCopiedMethod(&table, name) })
	for _, edit := range withoutReplaced(edits) {
		if edit.Values != nil && !announcesGRPC(edit) {
			headers = append(headers, [2]string{edit.Name, edit.Values[0]})
		}
	}
	return headers, err
}

// canBePassedOn reports whether a header of a request also suits a subrequest. Accept-Encoding does not,
// because the script could not read a compressed body. Max-Forwards would make a proxy on the way respond
// to OPTIONS with 200, which the script would take for permission.
func canBePassedOn(name string) bool {
	return !isConnectionHeader(name) && !detectsLoops(name) && !strings.EqualFold(name, "accept-encoding") && !strings.EqualFold(name, "max-forwards")
}

// announcesGRPC reports whether a header would make a subrequest look like a gRPC call. Servers and proxies
// refuse those with status 200.
func announcesGRPC(header HeaderEdit) bool {
	return strings.EqualFold(header.Name, "content-type") && strings.Contains(strings.ToLower(header.Values[0]), "application/grpc")
}

// isCopiedMethod reports whether a copy of req.headers has a method in place of a header with its name.
func isCopiedMethod(table *jsvalue.Members, name string) bool {
	return (name == "get" || name == "has") && table.Get(name).Class() == "Function"
}

// withoutReplaced keeps the last of the edits whose names differ only in case, or by underscores in place of
// hyphens, which CGI and WSGI confuse. A lower-case name with underscores replaces none: a client can place
// it after the script's own header, by sending both.
func withoutReplaced(edits []HeaderEdit) (kept []HeaderEdit) {
	var names []string // of kept, folded
	for _, edit := range edits {
		lower := strings.ToLower(edit.Name)
		folded := strings.ReplaceAll(lower, "_", "-")
		if i := slices.Index(names, folded); i < 0 {
			kept, names = append(kept, edit), append(names, folded)
		} else if edit.Name != lower || lower == folded {
			kept[i] = edit
		}
	}
	return kept
}
