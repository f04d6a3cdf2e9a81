package cluster

import (
	"math"
	"sync/atomic"
	"time"
)

// Load describes the requests to a cluster.
type Load struct {
	// Errors is the share, 0 to 1, of the requests without a response or with a status from 500,
	// and Latency the median time until the response began, both over the last 30 seconds. If there
	// were fewer than 20 requests, the missing ones count as immediate successes.
	Errors   float64
	Latency  time.Duration
	InFlight int // requests in progress
}

const (
	meteredSeconds = 30
	minMetered     = 20                     // requests, so that a few of them cannot yield extreme figures
	latencyBuckets = 84                     // up to 3 minutes
	firstLatency   = 100 * time.Microsecond // upper limit of the first bucket
	perDoubling    = 4                      // buckets, so that the median is exact to 10 %
)

// A meter collects the results of requests, by second.
type meter struct {
	current atomic.Uint32 // index of the second that runs
	seconds [meteredSeconds]meteredSecond
	errors  atomic.Uint64 // the result of the last tick: bits of a float64
	latency atomic.Int64  // likewise
}

type meteredSecond struct {
	requests, errors atomic.Uint32
	latencies        [latencyBuckets]atomic.Uint32
}

// Load returns the load of the cluster. The first call begins to measure: until then, requests
// cost nothing more.
func (c *Cluster) Load() Load {
	m := c.meter.Load()
	if m == nil {
		c.meter.CompareAndSwap(nil, new(meter))
		m = c.meter.Load()
	}
	l := Load{Errors: math.Float64frombits(m.errors.Load()), Latency: time.Duration(m.latency.Load())}
	for _, b := range c.Backends() {
		l.InFlight += int(b.Counters().InFlight.Load())
	}
	return l
}

// Metered reports whether the results of requests are wanted, see Observe.
func (c *Cluster) Metered() bool { return c.meter.Load() != nil }

// Observe adds the result of a request, after all retries. It must only be called if Metered.
func (c *Cluster) Observe(failed bool, latency time.Duration) {
	m := c.meter.Load()
	s := &m.seconds[m.current.Load()]
	s.requests.Add(1)
	if failed {
		s.errors.Add(1)
	}
	s.latencies[latencyBucket(latency)].Add(1)
}

func latencyBucket(latency time.Duration) int {
	if latency <= firstLatency {
		return 0
	}
	bucket := math.Ceil(perDoubling * math.Log2(float64(latency)/float64(firstLatency)))
	return min(int(bucket), latencyBuckets-1)
}

// tick ends a second.
func (m *meter) tick() {
	var requests, errors uint32
	var latencies [latencyBuckets]uint32
	for i := range m.seconds {
		s := &m.seconds[i]
		requests += s.requests.Load()
		errors += s.errors.Load()
		for j := range latencies {
			latencies[j] += s.latencies[j].Load()
		}
	}
	counted := max(requests, minMetered)
	m.errors.Store(math.Float64bits(float64(errors) / float64(counted)))
	m.latency.Store(int64(medianOf(&latencies, counted, counted-requests)))

	next := (m.current.Load() + 1) % uint32(len(m.seconds))
	s := &m.seconds[next]
	s.requests.Store(0)
	s.errors.Store(0)
	for j := range s.latencies {
		s.latencies[j].Store(0)
	}
	m.current.Store(next)
}

// medianOf returns the middle of the bucket that contains the median. Of the requests, the immediate
// ones are in no bucket.
func medianOf(latencies *[latencyBuckets]uint32, requests, immediate uint32) time.Duration {
	if 2*immediate >= requests {
		return 0
	}
	below := immediate
	for i, n := range latencies {
		if below += n; 2*below >= requests {
			return time.Duration(float64(firstLatency) * math.Exp2((float64(i)-.5)/perDoubling))
		}
	}
	return 0
}
