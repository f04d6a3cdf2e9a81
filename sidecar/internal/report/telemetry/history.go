package telemetry

import (
	"iter"
	"slices"
	"sync"
	"time"
)

// HistorySeconds is the length of the history.
const HistorySeconds = 240

// Second contains the statistics of a cluster for one second. The quantiles apply to the time
// from the first byte of a request to the end of its response, for requests that have a latency;
// 0: there was no request.
type Second struct {
	Requests, Failed uint64 // Failed: responses with status 500 or higher, gRPC server errors and truncated responses
	Unanswered       uint64 // requests without a response, mostly because the client gave up
	GRPC             uint64 // of Requests, the gRPC calls
	P50, P95, P99    time.Duration
	Effects          EffectTotals
}

// History keeps statistics of each cluster for the last seconds, for the dashboard. It reads
// existing counters, so requests have no extra cost. It is safe for concurrent use.
type History struct {
	mu     sync.Mutex // guards the fields below
	serial uint64     // number of the last second; the first is 1
	of     map[string]*clusterHistory
	scale  *scale
}

// clusterHistory contains the history of one cluster.
type clusterHistory struct {
	born             uint64 // number of its first second
	requests, failed uint64 // totals at the end of the last second
	unanswered, grpc uint64
	effects          EffectTotals
	latencies        map[string]*latencyWindow // by backend address, as in latencies
	usual            usualLatency
	seconds          [HistorySeconds]Second // indexed by number modulo HistorySeconds
}

// NewHistory returns an empty History.
func NewHistory() *History { return &History{of: make(map[string]*clusterHistory)} }

// Tick ends a second. It removes the history of clusters that no longer exist.
func (h *History) Tick(m *Metrics) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.serial++
	h.scale = m.scale
	_, clusters := m.names()
	for name := range h.of {
		if clusters[name] == nil {
			delete(h.of, name)
		}
	}
	for name, s := range clusters {
		p := h.of[name]
		if p == nil {
			p = &clusterHistory{born: h.serial, latencies: make(map[string]*latencyWindow)}
			h.of[name] = p
		}
		p.seconds[h.serial%HistorySeconds] = p.second(m.scale, s, h.serial)
		p.findSlowdowns(m.scale, h.serial)
	}
}

// second returns the statistics since the previous call.
func (p *clusterHistory) second(on *scale, s *series, serial uint64) Second {
	requests, failed := s.totals()
	one := Second{
		Requests: since(&p.requests, requests), Failed: since(&p.failed, failed), Unanswered: since(&p.unanswered, s.unanswered.Load()),
		GRPC: since(&p.grpc, s.grpcCalls()), Effects: p.effects.since(&s.effects),
	}
	came := p.collectLatencies(&s.latencies, on, serial)
	all := sum(came)
	if all > 0 {
		one.P50, one.P95, one.P99 = on.quantile(came, all, .5), on.quantile(came, all, .95), on.quantile(came, all, .99)
	}
	return one
}

// since stores the new value of a counter and returns its increase. After a reset of the counter
// the increase is its whole value.
func since(before *uint64, now uint64) uint64 {
	grown := now - *before
	if now < *before {
		grown = now
	}
	*before = now
	return grown
}

// quantile returns the duration that the given share of all requests does not exceed. It
// interpolates linearly within a bucket.
func (s *scale) quantile(counts []uint64, all uint64, share float64) time.Duration {
	rank, below := share*float64(all), 0.0
	for i, n := range counts {
		if n == 0 || below+float64(n) < rank {
			below += float64(n)
			continue
		}
		lower, upper := int64(0), s.upper[min(i, len(s.upper)-1)]
		if i > 0 {
			lower = s.upper[i-1]
		}
		return time.Duration(lower + int64((rank-below)/float64(n)*float64(upper-lower)))
	}
	return time.Duration(s.upper[len(s.upper)-1])
}

// Since returns the seconds of each cluster after the one with the given number, oldest first,
// and the number of the last second. Requests without a cluster are those of cluster "".
func (h *History) Since(serial uint64) (seconds map[string][]Second, last uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seconds = make(map[string][]Second, len(h.of))
	for name, p := range h.of {
		if known := slices.Collect(p.between(serial, h.serial)); known != nil {
			seconds[name] = known
		}
	}
	return seconds, h.serial
}

// between iterates over the seconds after the one with the given number, up to last.
func (p *clusterHistory) between(after, last uint64) iter.Seq[Second] {
	return func(yield func(Second) bool) {
		first := max(after+1, p.born, last-min(last, HistorySeconds)+1)
		for i := first; i <= last && yield(p.seconds[i%HistorySeconds]); i++ {
		}
	}
}

// A Window contains the statistics of a cluster for the whole history.
type Window struct {
	Seconds  []Second            // oldest first
	Latency  Latency             // of the merged histograms of its backends, and of requests without one
	Backends map[string]Latency  // by address; only those with requests
	Slow     map[string]Slowdown // by address; only those that are slow now
}

// Window returns the statistics of a cluster; the zero value if it has had no requests.
func (h *History) Window(cluster string) (w Window) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.of[cluster]
	if p == nil || p.requests == 0 {
		return w
	}
	w.Seconds = slices.AppendSeq(make([]Second, 0, HistorySeconds), p.between(0, h.serial))
	w.Backends, w.Slow = make(map[string]Latency, len(p.latencies)), make(map[string]Slowdown)
	merged := make([]uint64, h.scale.buckets())
	for address, one := range p.latencies {
		for i, n := range one.counts {
			merged[i] += n
		}
		if latency := h.scale.latency(one.counts); address != "" && latency.Requests > 0 {
			w.Backends[address] = latency
		}
		if one.slowdown.Seconds > 0 {
			w.Slow[address] = one.slowdown
		}
	}
	w.Latency = h.scale.latency(merged)
	return w
}
