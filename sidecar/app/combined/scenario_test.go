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
	prologue string    // The script begins with these statements.
	versions []version // The sidecar starts with the first one. The others are saved in this order.
	shadow   *version  // shadow is nil if there is no shadow script.
	edits    []edit    // edits rename the cluster of the bystanders, while requests are in progress.
	renames  int       // This many renames have begun.

	bodyLimit         int      // bodyLimit is script.body.
	maxBody           int      // maxBody is 0 if there is no limit.
	buffered          []string // These clusters have `buffer`.
	buffersResponses  bool     // All clusters have `buffer_responses`, not only that of PHP.
	compresses        bool
	warmsCache        bool // The files of the folder are compressed before the traffic begins.
	answersChallenges bool // A listener has tls.acme.
	backendProtocol   protocol
	retryOn           string // retryOn applies to every cluster.
	socketUsage       socketUsage
	cassetteMode      string
	intercepts        bool     // The outbound listener ends TLS. Otherwise it inspects tunnels for cleartext.
	hop               *tcpHop  // hop is nil if clients connect directly.
	called            bool     // Cleartext clients go through a caller; see startCaller.
	drains            bool     // The usual cluster is app, and a drain begins during each request.
	samplingRate      string   // samplingRate is empty without tracing.
	hasSecret         bool     // script.secrets names secretVariable.
	settings          []string // These are further keys of the configuration, such as "limits.buffers: 2MiB".

	disturbed bool // All requests are disturbed; see expectation.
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
	r.expectPasses()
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
