package telemetry

import (
	"math"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Each duration is counted once, in buckets that contain the bounds of both kinds of Prometheus
// histograms: a native one with 8 buckets per power of two (schema 3: at most 9% from bound to
// bound), and a classic one. A single increment on the request path therefore serves both.
const (
	nativeSchema = 3
	perOctave    = 1 << nativeSchema
	firstOctave  = -14 // 2^-14 s, about 61 us: the upper bound of the first bucket
	lastOctave   = 12  // 2^12 s, more than an hour: the lower bound of the last bucket
)

// classicBounds returns the bounds of the classic histogram in seconds.
func classicBounds() []float64 {
	return []float64{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60}
}

// scale contains the bounds of the buckets. It is immutable.
type scale struct {
	upper   []int64 // nanoseconds, inclusive; the last bucket has no upper bound
	native  []int   // index of the native bucket for each bucket
	classic []float64
	start   [65]int // for each bit length of a duration in nanoseconds, the first bucket that can contain it
}

func newScale() *scale {
	s := &scale{classic: classicBounds()}
	for i := firstOctave * perOctave; i <= lastOctave*perOctave; i++ {
		s.upper = append(s.upper, nanos(nativeBound(i)))
	}
	for _, bound := range s.classic {
		s.upper = append(s.upper, nanos(bound))
	}
	slices.Sort(s.upper)
	s.upper = slices.Compact(s.upper)
	for _, upper := range s.upper {
		s.native = append(s.native, nativeIndex(upper))
	}
	s.native = append(s.native, lastOctave*perOctave+1)
	for length := range s.start {
		least := int64(0)
		if length > 0 {
			least = int64(1) << (length - 1)
		}
		s.start[length], _ = slices.BinarySearch(s.upper, least)
	}
	return s
}

// nativeBound returns the upper bound of a native bucket in seconds.
func nativeBound(i int) float64 { return math.Exp2(float64(i) / perOctave) }

// nativeIndex returns the native bucket for a duration in nanoseconds.
func nativeIndex(n int64) int {
	i := firstOctave * perOctave
	for nanos(nativeBound(i)) < n {
		i++
	}
	return i
}

func nanos(seconds float64) int64 { return int64(math.Floor(seconds * 1e9)) }

func (s *scale) buckets() int { return len(s.upper) + 1 }

// bucket returns the index of the bucket for a duration.
func (s *scale) bucket(d time.Duration) int {
	n := max(int64(d), 0)
	i := s.start[bits.Len64(uint64(n))]
	for i < len(s.upper) && s.upper[i] < n {
		i++
	}
	return i
}

// histogram counts durations. Its sum has two parts, because 10,000 WebSockets would overflow a sum of
// nanoseconds in 11 days.
type histogram struct {
	counts []atomic.Uint64
	nanos  atomic.Int64 // of the durations below a millisecond
	micros atomic.Int64 // of the others
}

// observe counts a duration, and returns its bucket.
func (h *histogram) observe(s *scale, d time.Duration) int {
	bucket := s.bucket(d)
	h.counts[bucket].Add(1)
	if d < time.Millisecond {
		h.nanos.Add(int64(d))
	} else {
		h.micros.Add(d.Microseconds())
	}
	return bucket
}

// A distribution holds the values of histograms at one moment.
type distribution struct {
	total   uint64
	seconds float64 // the sum
	native  map[int]int64
	classic []*dto.Bucket
}

// read returns the sum of the current values of some histograms.
func (s *scale) read(all ...*histogram) distribution {
	d := distribution{native: make(map[int]int64)}
	for i := range s.buckets() {
		for _, h := range all {
			if n := h.counts[i].Load(); n > 0 {
				d.native[s.native[i]] += int64(n)
				d.total += n
			}
		}
		if next := len(d.classic); i < len(s.upper) && next < len(s.classic) && s.upper[i] == nanos(s.classic[next]) {
			d.classic = append(d.classic, &dto.Bucket{UpperBound: &s.classic[next], CumulativeCount: new(d.total)})
		}
	}
	for _, h := range all {
		d.seconds += float64(h.nanos.Load())/1e9 + float64(h.micros.Load())/1e6
	}
	return d
}

// metric returns a metric with native and classic buckets.
func (d distribution) metric(desc *prometheus.Desc, labels ...string) prometheus.Metric {
	m, err := prometheus.NewConstNativeHistogram(desc, d.total, d.seconds, d.native, nil, 0, nativeSchema, 0, time.Time{}, labels...)
	if err != nil {
		return prometheus.NewInvalidMetric(desc, err)
	}
	return dualHistogram{m, d.classic}
}

// classicMetric returns a metric with classic buckets only. A Prometheus that stores native buckets drops
// the classic ones of the same metric, so only this kind can be queried in the same way everywhere.
func (d distribution) classicMetric(desc *prometheus.Desc, labels ...string) prometheus.Metric {
	buckets := make(map[float64]uint64, len(d.classic))
	for _, b := range d.classic {
		buckets[b.GetUpperBound()] = b.GetCumulativeCount()
	}
	return prometheus.MustNewConstHistogram(desc, d.total, d.seconds, buckets, labels...)
}

// dualHistogram adds classic buckets to a native histogram.
type dualHistogram struct {
	prometheus.Metric
	buckets []*dto.Bucket
}

// Write implements prometheus.Metric.
func (b dualHistogram) Write(out *dto.Metric) error {
	err := b.Metric.Write(out)
	if out.Histogram != nil {
		out.Histogram.Bucket = b.buckets
		out.Histogram.CreatedTimestamp = nil
	}
	return err
}
