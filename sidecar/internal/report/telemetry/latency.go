package telemetry

import (
	"iter"
	"sync"
	"sync/atomic"
	"time"
)

// Latency contains quantiles of the time from the first byte of a request to the end of its response.
// They come from a histogram, and are exact to 9%.
type Latency struct {
	Requests uint64 // that were measured: see summary.Request.HasLatency
	P50, P99 time.Duration
}

func (s *scale) latency(counts []uint64) Latency {
	all := sum(counts)
	if all == 0 {
		return Latency{}
	}
	return Latency{Requests: all, P50: s.quantile(counts, all, .5), P99: s.quantile(counts, all, .99)}
}

func sum(counts []uint64) (all uint64) {
	for _, n := range counts {
		all += n
	}
	return all
}

// latencies counts the durations of a cluster's requests since the last second, in one histogram for
// each backend. Quantiles cannot be averaged, but histograms can be added: so the figures of a cluster
// always agree with those of its backends.
type latencies struct {
	byAddress sync.Map // string to *backendSecond; "" is for requests without a backend
}

// A backendSecond counts the requests of one backend since the last second.
type backendSecond struct {
	counts []atomic.Uint32 // by bucket
	failed atomic.Uint32   // of these
}

// all iterates over the backends and their histograms.
func (l *latencies) all() iter.Seq2[string, *backendSecond] {
	return func(yield func(string, *backendSecond) bool) {
		l.byAddress.Range(func(address, b any) bool { return yield(address.(string), b.(*backendSecond)) })
	}
}

// of returns the histogram of a backend. Only its first request allocates.
func (l *latencies) of(address string, on *scale) *backendSecond {
	b, found := l.byAddress.Load(address)
	if !found {
		b, _ = l.byAddress.LoadOrStore(address, &backendSecond{counts: make([]atomic.Uint32, on.buckets())})
	}
	return b.(*backendSecond)
}

// collectLatencies moves the counts of the second that ends to the windows, and returns them merged. It
// forgets backends that have had no request in the whole history.
func (p *clusterHistory) collectLatencies(l *latencies, on *scale, serial uint64) (merged []uint64) {
	for address, b := range l.all() {
		w := p.latencies[address]
		if w == nil {
			w = &latencyWindow{counts: make([]uint64, on.buckets())}
			p.latencies[address] = w
		} else if len(w.queue) == 0 && isEmpty(b.counts) {
			l.byAddress.Delete(address)
			delete(p.latencies, address)
			continue
		}
		if merged == nil {
			merged = make([]uint64, on.buckets())
		}
		w.advance(serial, b.counts, merged)
		w.advanceFailures(serial, b.failed.Swap(0))
	}
	return merged
}

func isEmpty(counts []atomic.Uint32) bool {
	for i := range counts {
		if counts[i].Load() != 0 {
			return false
		}
	}
	return true
}

// A latencyWindow is the histogram of one backend for the last HistorySeconds.
type latencyWindow struct {
	counts []uint64      // the sum of queue
	queue  []bucketCount // oldest first

	failed   uint64        // the sum of failures
	failures []bucketCount // like queue, without buckets

	slowdown Slowdown // zero unless the backend is slow now
	lastSlow uint64   // number of the last second in which it was; 0: none
}

// A bucketCount is the number of requests of one second in one bucket.
type bucketCount struct {
	second, bucket uint16 // the number of the second is truncated
	requests       uint32
}

// advance drops the second that leaves the window, takes the counts of the one that ends, and adds
// them to merged as well.
func (w *latencyWindow) advance(serial uint64, counts []atomic.Uint32, merged []uint64) {
	second := uint16(serial)
	for ; len(w.queue) > 0 && second-w.queue[0].second >= HistorySeconds; w.queue = w.queue[1:] {
		w.counts[w.queue[0].bucket] -= uint64(w.queue[0].requests)
	}
	for i := range counts {
		if counts[i].Load() == 0 {
			continue
		}
		n := counts[i].Swap(0)
		w.queue = append(w.queue, bucketCount{second, uint16(i), n})
		w.counts[i] += uint64(n)
		merged[i] += uint64(n)
	}
}

// advanceFailures is like advance, for the number of failed requests.
func (w *latencyWindow) advanceFailures(serial uint64, failed uint32) {
	second := uint16(serial)
	for ; len(w.failures) > 0 && second-w.failures[0].second >= HistorySeconds; w.failures = w.failures[1:] {
		w.failed -= uint64(w.failures[0].requests)
	}
	if failed > 0 {
		w.failures = append(w.failures, bucketCount{second: second, requests: failed})
		w.failed += uint64(failed)
	}
}
