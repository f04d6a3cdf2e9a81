package scripting

import (
	"fmt"
	"sync"
	"time"

	"github.com/dlclark/regexp2/v2"
)

// The engine runs regular expressions in regexp2 if RE2 does not support them or their
// use: a search that does not begin at the start of the text, or one for all matches in
// a text beyond ASCII. An interrupt does not stop regexp2. Its only time limit is a
// package variable that must be set before the first expression is compiled. regexp2
// returns "no match" when it exceeds the limit, so the limit is longer than the timeout
// of every script: the watchdog has usually interrupted the call by then. The limit is
// on the wall clock, though, so runs with such a search are timed as well.
const (
	regexpSlack = 20 * time.Millisecond
	regexpTick  = 5 * time.Millisecond // resolution of regexp2's clock; its default would round 100 ms up to 200 ms
)

//nolint:gochecknoglobals // guards regexp2's package variable, which can be set only once
var regexpLimit struct {
	once    sync.Once
	timeout time.Duration // the longest timeout that a script can have; immutable once set
}

// limitRegexps sets regexp2's limit for the process when the first script is loaded:
// for the timeout of that script, or for the default timeout if that is longer. Scripts
// with a longer timeout cannot be loaded afterwards.
func limitRegexps(timeout time.Duration) error {
	regexpLimit.once.Do(func() {
		regexpLimit.timeout = max(timeout, defaultTimeout)
		regexp2.SetTimeoutCheckPeriod(regexpTick)
		regexp2.DefaultMatchTimeout = regexpLimit.timeout + regexpSlack
	})
	if timeout > regexpLimit.timeout {
		return fmt.Errorf("load script: a timeout of %v requires a restart, because this process started with %v", timeout, regexpLimit.timeout)
	}
	return nil
}

// backtracking says when a run began its first search that may use regexp2.
type backtracking struct {
	began time.Time     // zero if there was none
	used  time.Duration // CPU time of the process then
}

// maxPauses limits how often a call runs again because the process was paused during a search.
const maxPauses = 2

func (rt *runtime) beforeBacktracking() {
	if rt.backtracking.began.IsZero() {
		rt.becomeLong()
		rt.backtracking = backtracking{time.Now(), rt.script.options.processTime()}
	}
}

// doubtSearches is called after a run. It reports whether regexp2 may have given up, so that the result must
// not be used, and whether that was for a pause: the process has hardly executed meanwhile.
func (rt *runtime) doubtSearches() (doubtful, paused bool) {
	first, o := rt.backtracking, &rt.script.options
	rt.backtracking = backtracking{}
	if first.began.IsZero() || time.Since(first.began) < regexpLimit.timeout {
		return false, false
	}
	return true, o.processTime()-first.used < o.Timeout/2
}
