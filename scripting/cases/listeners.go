package cases

import (
	"fmt"
	"slices"
	"strings"
)

// noteListener is called when the script reads req.listener in a test.
func (r *runner) noteListener(name string) {
	if known := r.subject.Listeners; known != nil && !slices.Contains(known, name) && !slices.Contains(r.unknownListeners, name) {
		r.unknownListeners = append(r.unknownListeners, name)
	}
}

// warnOfListeners adds a warning if the tests of a file have shown the script a listener that does not exist. They
// keep their results, since a new failure could block a reload.
func (r *runner) warnOfListeners(file string) {
	if r.unknownListeners == nil {
		return
	}
	advice := "correct `listener` in those tests"
	if slices.Contains(r.unknownListeners, defaultListener) {
		advice = "set `listener` in those tests, since its default is " + defaultListener
	}
	r.report.Warnings = append(r.report.Warnings, fmt.Sprintf(
		"%s: the script reads req.listener in tests on a listener that does not exist (%s); the listeners are %s; %s, and check the names in the script",
		file, strings.Join(r.unknownListeners, ", "), strings.Join(r.subject.Listeners, ", "), advice))
	r.unknownListeners = nil
}
