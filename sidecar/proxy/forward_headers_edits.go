package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"outrider/sidecar/internal/wire/http1"
)

// checkDecision returns an error if a decision contains something that must not be
// sent.
func checkDecision(d *Decision) error {
	err := errors.Join(checkEdits(d.RequestHeaders), checkEdits(d.ResponseHeaders), checkTarget(d.Path))
	if err == nil {
		return nil
	}
	return &Fault{
		Status: http.StatusInternalServerError, Type: "proxy_configuration_error",
		Detail: "the routing script returned a value that cannot be sent", Err: err,
	}
}

// checkEdits validates header edits of any router, so that none can break the framing
// of a message.
func checkEdits(edits []HeaderEdit) error {
	for i := range edits {
		name := edits[i].Name
		switch {
		case !http1.IsToken(name):
			return fmt.Errorf("field name %q is not a token", name)
		case http1.HopByHop(name) || strings.EqualFold(name, "Via"), strings.EqualFold(name, "X-Outrider-Via"):
			return fmt.Errorf("field %s is connection-specific", name)
		}
		for _, value := range edits[i].Values {
			if !http1.IsValue(value) {
				return fmt.Errorf("value of field %s has a control character", name)
			}
		}
	}
	return nil
}

// checkTarget validates the path that a router has set.
func checkTarget(path string) error {
	if path == "" {
		return nil
	}
	for i := range len(path) {
		if c := path[i]; c <= ' ' || c >= 0x7f || c == '#' {
			return fmt.Errorf("path contains the character %q", c)
		}
	}
	if path[0] != '/' {
		return errors.New("path does not begin with a slash")
	}
	return nil
}

// editedValue returns the first value that the edits set for a field; empty if there is
// none.
func editedValue(edits []HeaderEdit, name string) string {
	for i := range edits {
		if strings.EqualFold(edits[i].Name, name) && len(edits[i].Values) > 0 {
			return edits[i].Values[0]
		}
	}
	return ""
}

// replaced reports whether an edit replaces or removes a received field. Set-Cookie
// edits are added to the received fields, unless they remove the field.
func replaced(edits []HeaderEdit, name []byte) bool {
	for i := range edits {
		if sameField(name, edits[i].Name) {
			return edits[i].Values == nil || !http1.EqualFold(name, setCookie)
		}
	}
	return false
}

const setCookie = "Set-Cookie"

// sameField reports whether two field names differ only in case, or by underscores in place of
// hyphens. CGI and WSGI servers give an app both under one name (RFC 3875, 4.1.18).
func sameField(received []byte, name string) bool {
	if len(received) != len(name) {
		return false
	}
	isSeparator := func(c byte) bool { return c == '-' || c == '_' }
	for i, c := range received {
		if !http1.EqualFold(received[i:i+1], name[i:i+1]) && (!isSeparator(c) || !isSeparator(name[i])) {
			return false
		}
	}
	return true
}

// appendFaultFields appends the fields of a response that the proxy generates in place of a
// backend's, and the router's edits: without its CORS fields a page cannot read the status. Edits
// that describe the backend's content are left out, so that no cache keeps the error.
func appendFaultFields(dst []byte, fields [][2]string, edits []HeaderEdit) []byte {
	if checkEdits(edits) != nil {
		edits = nil
	}
	edits = slices.DeleteFunc(slices.Clone(edits), describesContent)
	for _, field := range fields {
		if !replaced(edits, []byte(field[0])) {
			dst = append(dst, field[0]+": "+field[1]+"\r\n"...)
		}
	}
	return appendEdits(dst, edits)
}

func describesContent(edit HeaderEdit) bool {
	switch strings.ToLower(edit.Name) {
	case "cache-control", "cdn-cache-control", "surrogate-control":
		return strings.Contains(strings.ToLower(strings.Join(edit.Values, ",")), "max") // max-age, s-maxage
	case "content-type", "content-encoding", "content-disposition", "etag", "last-modified", "expires", "date", "grpc-status", "grpc-message":
		return true
	}
	return false
}

// editedHeader returns a field of the request after the decision's edits; "" if there is none.
func (x *routed) editedHeader(name string) string {
	if edits := x.decision.RequestHeaders; edited(edits, name) {
		return editedValue(edits, name)
	}
	value, _ := x.Header(name)
	return value
}
