package cassette

import (
	"fmt"
	"slices"

	"outrider/sidecar/cassette/internal/redact"
)

// checkSeries warns if only a redacted value tells an entry from one with another response. The caller
// holds mu.
func (c *Cassette) checkSeries(e *entry) {
	for _, other := range c.index.series[e.key] {
		if other.answer != e.answer {
			c.checkValues(other, e.uncompared)
		}
	}
}

// checkAnswer warns if an entry may be the response to another request. The caller holds mu.
func (c *Cassette) checkAnswer(e *entry, l *lookup) {
	c.checkSeries(e)
	if len(e.uncompared) > 0 && c.progress.recorded[e.digest] { // the values of earlier runs are not known
		c.checkValues(e, l.asRecorded().masked.Named)
	}
	if c.progress.recorded[e.digest] && e.authorized != c.rules.isAuthorized(l.request) {
		c.warnOnce(e, "was sent with and without Authorization, and only one of them is recorded; if their responses differ, run these tests once with mode: record")
	}
	if len(c.rules.vault.Issued(e.credentials)) > 0 && len(l.login()) > 0 && shared(l.login(), e.credentials) == 0 {
		c.warnOnce(e, "gets a response that was recorded after a different login; if that is wrong, run these tests once with mode: record")
	}
}

// checkValues warns of each value that differs from that of an entry, unless a response has issued it.
func (c *Cassette) checkValues(e *entry, values []redact.Named) {
	for _, v := range values {
		if !slices.Contains(e.uncompared, v) && len(c.rules.vault.Issued(redact.Placeholders(v.Value))) == 0 {
			c.warnOnce(e, fmt.Sprintf(`was sent with different values of %s, which counts as a credential and is not compared, so one request may get the response to another; `+
				`if it is not a secret, add "!%[1]s" to redact and record again; if it does not matter, add it to ignore`, printable(v.Name)))
		}
	}
}

// warnOnce reports a problem of the request of an entry. The caller holds mu.
func (c *Cassette) warnOnce(e *entry, problem string) {
	if err := fmt.Errorf("%s: %s %s", c.options.File, e.summary.line(), problem); !c.warned[err.Error()] {
		c.warned[err.Error()] = true
		c.options.Warn(err)
	}
}
