package combined

import (
	"fmt"
	"strings"
)

const requestsPerScenario = 16

// A scenario is everything that a seed determines.
type scenario struct {
	setup
	seed     uint64
	requests []*request
}

// A setup describes a sidecar and its backends.
type setup struct {
	drawn labels

	guard    guard
	prologue string    // first statements of the script
	versions []version // the sidecar starts with the first one; the others are saved in this order
	shadow   *version  // nil: none
	edits    []edit    // rename the cluster of the bystanders, while requests are in progress
	renames  int       // begun so far

	bodyLimit         int      // script.body
	maxBody           int      // 0: no limit
	buffered          []string // clusters with `buffer`
	compresses        bool
	warmsCache        bool // The files of the folder are compressed before the traffic begins.
	answersChallenges bool // a listener has tls.acme
	backendProtocol   protocol
	retryOn           string // of every cluster
	cassetteMode      string
	intercepts        bool     // the outbound listener ends TLS; otherwise it inspects tunnels for cleartext
	hop               *tcpHop  // nil: clients connect directly
	called            bool     // cleartext clients go through a caller, see startCaller
	drains            bool     // the usual cluster is app, and a drain begins during each request
	settings          []string // further keys of the configuration, such as "limits.buffers: 2MiB"

	disturbed bool // all requests are, see expectation
}

func (s *setup) set(settings ...string) { s.settings = append(s.settings, settings...) }

// usualCluster returns the cluster of a request that draws no other.
func (s *setup) usualCluster() string {
	if s.drains {
		return "app"
	}
	return "web"
}

func newScenario(seed uint64) *scenario {
	s := &scenario{seed: seed}
	s.drawn = draw(fmt.Sprint(seed), setupDimensions, &s.setup)
	for i := range requestsPerScenario {
		s.requests = append(s.requests, s.drawRequest(fmt.Sprintf("r%d", i)))
	}
	return s
}

func (s *scenario) drawRequest(name string) *request {
	r := newRequest(&s.setup, name)
	key := fmt.Sprint(s.seed, r.name)
	r.random = newRand(key)
	r.drawn = draw(key, requestDimensions, r)
	r.expectBodyLimits()
	return r
}

func (s *scenario) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "seed %d: %v\n", s.seed, s.drawn)
	for _, r := range s.requests {
		fmt.Fprintln(&text, r)
	}
	fmt.Fprintf(&text, "the last version of the script:\n%s", s.script(s.versions[len(s.versions)-1]))
	return text.String()
}
