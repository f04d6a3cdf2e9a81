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
// of every script: the watchdog has interrupted the call by then, and the false result
// is not used. On a busy machine the watchdog may be late, so calls that use such
// expressions are timed as well.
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

// regexpLimitOfCall returns the earliest time at which regexp2 can give up in a call that begins
// now; the zero time if the script does not use it.
func (s *Script) regexpLimitOfCall() (limit time.Time) {
	if s.watchdog.strict {
		limit = time.Now().Add(regexpLimit.timeout)
	}
	return limit
}

func hasPassed(limit time.Time) bool { return !limit.IsZero() && !time.Now().Before(limit) }
