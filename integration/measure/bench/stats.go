package main

import (
	"slices"
	"time"
)

// spread is the middle of some figures and how far they reach.
type spread struct {
	median, min, max float64
}

// spreadOf summarises figures, of which there is at least one; an even number of them has the mean of the
// two in the middle as its median.
func spreadOf(figures []float64) spread {
	sorted := slices.Sorted(slices.Values(figures))
	n := len(sorted)
	return spread{
		median: (sorted[(n-1)/2] + sorted[n/2]) / 2,
		min:    sorted[0],
		max:    sorted[n-1],
	}
}

// ratios divides figures by those of the same round, so that what slows a whole round down cancels out.
// Both have one figure per round.
func ratios(figures, baseline []float64) []float64 {
	divided := make([]float64, len(figures))
	for round, figure := range figures {
		divided[round] = figure / baseline[round]
	}
	return divided
}

// latencies are the times that requests took, sorted.
type latencies []time.Duration

// at returns the time within which that share of the requests ended; 0 if there were none.
func (l latencies) at(share float64) time.Duration {
	if len(l) == 0 {
		return 0
	}
	return l[min(len(l)-1, int(share*float64(len(l))))]
}
