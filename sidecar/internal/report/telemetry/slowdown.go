package telemetry

import (
	"cmp"
	"slices"
	"time"
)

// A Slowdown describes a backend whose latest requests took far longer than is usual in its cluster.
type Slowdown struct {
	Seconds       int    // since the first slow response
	Requests      uint64 // the latest ones
	Median, Usual time.Duration
}

// A backend is slow if the median of its latest requests is at least minSlow, and slowFactor times the
// usual 90th percentile. That percentile keeps a cluster whose latencies vary widely from being reported.
const (
	minSlow    = 500 * time.Millisecond
	slowFactor = 3
)

// The latest requests are those of latestSeconds, or the last minLatest if these were fewer.
const (
	latestSeconds    = 10
	minLatest        = 5
	maxLatestSeconds = 60

	minEarlier   = 10   // requests before the latest ones, from which the usual latency is learned
	adaptSeconds = 3600 // after which a slowdown of all backends becomes usual
)

// usualLatency is the latency of a cluster's typical backend. It belongs to the cluster, so that it
// outlasts pauses in the traffic, and applies to the new backends of a deployment.
type usualLatency struct {
	p50, p90  time.Duration // 0: not known yet
	slowSince uint64        // number of the first second with a slow backend since these were learned; 0: none
}

// findSlowdowns judges each backend at the end of a second. It learns the usual latency from those that
// have not been slow in the whole history, and have mostly succeeded: errors are often far quicker than work.
func (p *clusterHistory) findSlowdowns(on *scale, serial uint64) {
	if len(p.latencies) == 0 {
		return
	}
	adapt := p.usual.slowSince > 0 && serial-p.usual.slowSince >= adaptSeconds
	counts := make([]uint64, on.buckets())
	var samples []usualLatency
	for address, w := range p.latencies {
		if address == "" {
			continue
		}
		latest := w.latest(serial)
		clear(counts)
		for _, one := range latest {
			counts[one.bucket] += uint64(one.requests)
		}
		w.judge(on, serial, latest, counts, p.usual)
		if w.slowdown.Seconds > 0 && p.usual.slowSince == 0 {
			p.usual.slowSince = serial
		}
		if !adapt && w.lastSlow > 0 && serial-w.lastSlow < HistorySeconds {
			continue
		}
		for i := range counts {
			counts[i] = w.counts[i] - counts[i]
		}
		if n := sum(counts); n >= minEarlier && 2*w.failed < n {
			samples = append(samples, usualLatency{p50: on.quantile(counts, n, .5), p90: on.quantile(counts, n, .9)})
		}
	}
	if len(samples) > 0 {
		slices.SortFunc(samples, func(a, b usualLatency) int { return cmp.Compare(a.p90, b.p90) })
		p.usual = samples[(len(samples)-1)/2] // the quicker of two
	}
}

// latest returns the end of the queue with the latest requests, in whole seconds.
func (w *latencyWindow) latest(serial uint64) []bucketCount {
	requests, reach := uint32(0), uint16(latestSeconds-1)
	for i, one := range slices.Backward(w.queue) {
		age := uint16(serial) - one.second
		if age >= maxLatestSeconds || age > reach && requests >= minLatest {
			return w.queue[i+1:]
		}
		requests, reach = requests+one.requests, max(reach, age)
	}
	return w.queue
}

// judge updates the slowdown of a backend. counts is the histogram of its latest requests.
func (w *latencyWindow) judge(on *scale, serial uint64, latest []bucketCount, counts []uint64, usual usualLatency) {
	now, limit := on.latency(counts), max(minSlow, slowFactor*usual.p90)
	if usual.p90 == 0 || now.Requests < minLatest || now.P50 < limit {
		w.slowdown = Slowdown{}
		return
	}
	seconds := w.slowdown.Seconds
	if seconds == 0 {
		first := slices.IndexFunc(latest, func(one bucketCount) bool { return int(one.bucket) >= on.bucket(limit) })
		seconds = int(uint16(serial) - latest[first].second)
	}
	w.slowdown, w.lastSlow = Slowdown{Seconds: seconds + 1, Requests: now.Requests, Median: now.P50, Usual: usual.p50}, serial
}
