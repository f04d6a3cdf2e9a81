package cases

import (
	"slices"
	"strings"
)

// noteListener is called when the script reads req.listener in a test.
func (r *runner) noteListener(name string) {
	if known := r.subject.Listeners; known != nil && !slices.Contains(known, name) {
		r.unknownListener = name
	}
}

// record adds the result of a case to the report. The case fails if the script has read the name of a listener that
// does not exist, since it then proves nothing.
func (r *runner) record(result Result) {
	if name := r.unknownListener; name != "" {
		got := name + ", which does not exist; correct `listener` in this test"
		if name == defaultListener {
			got = name + ", the default, which does not exist; set `listener` in this test, because the script reads req.listener"
		}
		result.Failures = slices.Insert(result.Failures, 0, Failure{"listener", strings.Join(r.subject.Listeners, " or "), got})
	}
	r.report.Cases, r.unknownListener = append(r.report.Cases, result), ""
}
