package decision

import (
	"slices"

	"outrider/scripting/internal/engine/jsvalue"
)

// withhold removes from the request of a reaction the headers that the decisions before it have edited, unless it
// edits them itself. The client's own value may be forged, and the script's may be meant for one cluster.
func (d *Decision) withhold(before *Decision) {
	earlier := before.withheld
	if earlier == nil {
		earlier = withheldAfter(before.RequestHeaders)
	}
	d.withheld = appendUnedited(withheldAfter(d.RequestHeaders), earlier)
	if !d.keepsClientHeaders {
		d.RequestHeaders = appendUnedited(slices.Clip(d.RequestHeaders), earlier)
	}
}

// withheldAfter returns the edits that the reactions get from a decision with these edits of its own.
func withheldAfter(own []HeaderEdit) (withheld []HeaderEdit) {
	onlyRemoves := !slices.ContainsFunc(own, func(e HeaderEdit) bool { return e.Values != nil && foldName(e.Name) != "host" })
	for _, edit := range own {
		switch name := foldName(edit.Name); {
		case name == "host": // each cluster has its own
		case onlyRemoves && (name == "cookie" || name == "authorization"): // hidden from a bucket, but needed by the app
		case name == "content-type", name == "content-encoding": // the body is the same, and useless without them
			withheld = append(withheld, edit)
		default:
			withheld = append(withheld, HeaderEdit{Name: edit.Name})
		}
	}
	return withheld
}

// appendUnedited appends the edits of the headers that own does not name.
func appendUnedited(own, edits []HeaderEdit) []HeaderEdit {
	for _, edit := range edits {
		if !slices.ContainsFunc(own, func(e HeaderEdit) bool { return foldName(e.Name) == foldName(edit.Name) }) {
			own = append(own, edit)
		}
	}
	return own
}

// isEmptyTable reports whether the value of requestHeaders is {}. One whose values are all undefined is not.
func isEmptyTable(v jsvalue.Value) bool {
	if v.IsNothing() {
		return false
	}
	table, err := readHeaderTable(v, editsExample)
	return err == nil && len(table.Keys) == 0
}
