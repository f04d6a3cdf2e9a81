package combined

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

// coverage counts what was drawn and what has happened, so that the invariants cannot hold merely
// because nothing does.
type coverage struct {
	scenarios   int
	requests    int // requests leaves out those of bystanders.
	succeeded   int // This many of them were undisturbed, and got a backend's 200.
	drawn, seen map[string]int
}

// exchangeEvents and scriptEvents must each happen with the fixed seeds, on a machine of any speed.
var exchangeEvents = map[string]func(*exchange) bool{
	"a backend saw a broken request": func(x *exchange) bool {
		return slices.ContainsFunc(x.arrived(), func(a arrival) bool { return a.err != nil && len(a.body) > 0 })
	},
	"a client saw a broken response": func(x *exchange) bool { return x.leaves == stays && x.response.status != 0 && x.response.err != nil },
	"a request was retried":          func(x *exchange) bool { a := x.arrived(); return len(a) > 1 && a[0].cluster == a[1].cluster },
	"a 503 was retried": func(x *exchange) bool {
		return x.backend.status == http.StatusServiceUnavailable && !x.disturbed && x.response.status == http.StatusOK && x.response.cluster() == "web"
	},
	"a mirror got a copy": func(x *exchange) bool {
		return slices.ContainsFunc(x.arrived(), func(a arrival) bool { return a.cluster == "mirror" && a.err == nil })
	},
	"`on` chose another cluster":     func(x *exchange) bool { return x.response.cluster() == "spare" },
	"an override diverted a request": func(x *exchange) bool { return x.response.cluster() == "staging" },
	"a cassette responded":           func(x *exchange) bool { return x.response.cluster() == "taped" && len(x.arrived()) == 0 },
	"a folder responded":             func(x *exchange) bool { return x.isFile && x.response.header.Get("Accept-Ranges") != "" },
	"PHP responded":                  func(x *exchange) bool { return x.response.cluster() == phpCluster && x.response.err == nil },
	"a folder passed a request on":   func(x *exchange) bool { return x.triesFolder() && x.response.cluster() != "" },
	"a stalled call was covered":     func(x *exchange) bool { return x.stalled.Load() && x.response.cluster() != "" },
	"a guard refused":                func(x *exchange) bool { return x.response.status == http.StatusForbidden },
	"a guard failed":                 func(x *exchange) bool { return x.response.status == http.StatusInternalServerError },
	"a body exceeded script.body":    func(x *exchange) bool { return x.response.status == http.StatusRequestEntityTooLarge },
	"a body exceeded max_body": func(x *exchange) bool {
		return x.exceedsMaxBody() && x.response.status == http.StatusRequestEntityTooLarge
	},
	"a chunked body was buffered": func(x *exchange) bool {
		return x.upload.chunked && slices.Contains(x.setup.buffered, x.response.cluster())
	},
	"a response was compressed": func(x *exchange) bool {
		return x.response.header.Get("Content-Encoding") != "" && x.response.err == nil
	},
	"a 304 passed a listener that compresses": func(x *exchange) bool {
		return x.response.status == http.StatusNotModified && x.setup.compresses && x.usesPublicListener()
	},
	"a request with a secret was traced": func(x *exchange) bool {
		return x.setup.hasSecret && x.setup.samplingRate == "1" && x.backendPath != x.path() && x.response.cluster() != ""
	},
	"a backend answered a HEAD":      func(x *exchange) bool { return x.method == http.MethodHead && x.response.cluster() != "" },
	"the app served a repeated pass": func(x *exchange) bool { return x.isRepeatedPass() && x.response.cluster() == "app" },
	"a loop was ended":               func(x *exchange) bool { return x.response.status == http.StatusLoopDetected },
	"a rate limit was reached":       func(x *exchange) bool { return x.response.status == http.StatusTooManyRequests },
}

var scriptEvents = map[string]func(*admin.ScriptStatus) bool{
	"a version on probation threw":     func(s *admin.ScriptStatus) bool { return s.OnProbation && s.Decisions["exception"] > 0 },
	"a version on probation timed out": func(s *admin.ScriptStatus) bool { return s.OnProbation && s.Decisions["timeout"] > 0 },
	"a shadow decided":                 func(s *admin.ScriptStatus) bool { return s.Shadow != nil && s.Shadow.Asked > 0 },
	"a version was rolled back": func(s *admin.ScriptStatus) bool {
		return slices.ContainsFunc(s.Versions, func(v admin.VersionStatus) bool { return v.Reason != "" })
	},
}

func newCoverage() *coverage {
	return &coverage{drawn: map[string]int{}, seen: map[string]int{"a cluster was renamed": 0}}
}

func (c *coverage) add(s *scenario, exchanges []*exchange, script *admin.ScriptStatus) {
	c.scenarios++
	countEvents(c.seen, scriptEvents, script)
	if s.edits != nil {
		c.seen["a cluster was renamed"]++
	}
	for _, x := range exchanges {
		if x.drawn == nil {
			continue
		}
		c.requests++
		if !x.disturbed && x.response.status == http.StatusOK {
			c.succeeded++
		}
		for _, label := range slices.Concat(s.drawn, x.drawn) {
			c.drawn[label]++
		}
		countEvents(c.seen, exchangeEvents, x)
	}
}

// countEvents also enters the events that have not happened.
func countEvents[T any](counts map[string]int, events map[string]func(T) bool, subject T) {
	for name, happened := range events {
		n := counts[name]
		if happened(subject) {
			n++
		}
		counts[name] = n
	}
}

func (c *coverage) check(t *testing.T) {
	for _, label := range slices.Concat(allLabels(setupDimensions), allLabels(requestDimensions)) {
		if c.drawn[label] == 0 {
			t.Errorf("%q was never drawn; raise its weight", label)
		}
	}
	for event, n := range c.seen {
		if n == 0 {
			t.Errorf("it never happened that %s", event)
		}
	}
	if c.succeeded < c.requests/6 {
		t.Errorf("only %d of %d requests succeeded undisturbed; lower the weights of failures", c.succeeded, c.requests)
	}
}

func (c *coverage) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%d scenarios with %d requests, of which %d succeeded undisturbed", c.scenarios, c.requests, c.succeeded)
	for _, event := range slices.Sorted(maps.Keys(c.seen)) {
		fmt.Fprintf(&text, "\n%7d times %s", c.seen[event], event)
	}
	return text.String()
}
