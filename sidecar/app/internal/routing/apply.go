package routing

import (
	"cmp"
	"slices"
	"strings"

	"outrider/scripting"
	"outrider/sidecar/proxy"
)

// Apply adds to the proxy's decision what a script or an override says about forwarding the request and
// editing its response. What change does not set stays. The target, the fault and the limits are left to
// the caller, because scripts and overrides have different rules for them.
func Apply(d *proxy.Decision, change *scripting.Decision, request *proxy.Request) {
	d.Path = cmp.Or(change.Path, d.Path)
	if change.DropsQuery {
		d.Path += "?"
	}
	d.HashKey = cmp.Or(change.HashKey, d.HashKey)
	d.Timeout = cmp.Or(change.Timeout, d.Timeout)
	d.RequestHeaders = mergeEdits(d.RequestHeaders, change.RequestHeaders)
	d.ResponseHeaders = mergeEdits(d.ResponseHeaders, change.ResponseHeaders)
	if edits := change.Edits(); edits != nil {
		edits := edits.For(request)
		d.EditResponse = chainEdits(d.EditResponse, edits.Apply)
		d.EditNotModified = chainEdits(d.EditNotModified, edits.ApplyToNotModified)
	}
}

// mergeEdits returns the edits of before, with those of after in place of edits of the same field.
func mergeEdits(before, after []proxy.HeaderEdit) []proxy.HeaderEdit {
	if len(before) == 0 {
		return slices.Clip(after) // the requests of an override share it
	}
	if len(after) == 0 {
		return before
	}
	kept := slices.DeleteFunc(slices.Clone(before), func(one proxy.HeaderEdit) bool {
		return slices.ContainsFunc(after, func(other scripting.HeaderEdit) bool { return strings.EqualFold(one.Name, other.Name) })
	})
	return append(kept, after...)
}

// A responseEditor is a proxy.Decision.EditResponse.
type responseEditor = func(status int, header [][2]string, host string) [][2]string

// chainEdits returns a function that applies both; before may be nil.
func chainEdits(before, after responseEditor) responseEditor {
	if before == nil {
		return after
	}
	return func(status int, header [][2]string, host string) [][2]string {
		return after(status, before(status, header, host), host)
	}
}
