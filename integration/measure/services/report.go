//go:build linux

package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	calculated = 1000 // sidecars

	memberSize = 700 // bytes of a member in a state exchange, at most: memberlist allows 512 of metadata
)

type report struct {
	costs     []cost // of a small mesh and a large one
	adoptions []adoption
}

func (r *report) markdown() string {
	var text strings.Builder
	small, large := r.costs[0], r.costs[1]
	fmt.Fprintf(&text, "Cost of each sidecar at rest. It checks its app and %d replicas of other services:\n\n", called*replicas)
	text.WriteString("| sidecars | CPU ms/s | private MiB | sent kB/s |\n|---|--:|--:|--:|\n")
	row := func(c cost, how string) {
		fmt.Fprintf(&text, "| %d, %s | %.1f | %.1f | %.1f |\n", c.sidecars, how, c.cpu, c.memory/(1<<20), c.traffic/1e3)
	}
	row(small, "measured")
	row(large, "measured")
	row(extrapolate(small, large, calculated), "calculated")

	fmt.Fprintf(&text, "\nMilliseconds from the start of a new replica's sidecar until it has served %d callers, over %d rounds:\n\n", large.sidecars, len(r.adoptions))
	text.WriteString("| callers | median | worst |\n|---|--:|--:|\n")
	for _, share := range []struct {
		name string
		part float64
	}{{"the first", 0}, {"half", 0.5}, {"all", 1}} {
		var times []time.Duration
		for _, round := range r.adoptions {
			times = append(times, quantile(round, share.part))
		}
		fmt.Fprintf(&text, "| %s | %d | %d |\n", share.name, quantile(times, 0.5).Milliseconds(), quantile(times, 1).Milliseconds())
	}
	return text.String()
}

// extrapolate continues the line through two costs, but never downwards. It adds the traffic of the
// periodic exchange of all members, which is too rare for a measurement to include.
func extrapolate(small, large cost, sidecars int) cost {
	line := func(a, b float64) float64 {
		return b + max(0, b-a)*float64(sidecars-large.sidecars)/float64(large.sidecars-small.sidecars)
	}
	// Each sidecar starts one exchange and answers one. Above 32 members, memberlist adds a minute to
	// the interval for each doubling.
	interval := 60 * (1 + max(0, math.Ceil(math.Log2(float64(sidecars))-5)))
	exchanges := 2 * float64(sidecars) * memberSize / interval
	return cost{sidecars, line(small.cpu, large.cpu), line(small.memory, large.memory), line(small.traffic, large.traffic) + exchanges}
}

func quantile(times []time.Duration, q float64) time.Duration {
	return slices.Sorted(slices.Values(times))[int(math.Round(q*float64(len(times)-1)))]
}
