//go:build linux

package main

import "math"

// exponent returns e for a cost of a + b*size^e that was measured at three sizes, each of
// which is factor times the one before. The fixed part a has no influence. Differences
// below resolution count as noise.
func exponent(costs [3]float64, factor int, resolution float64) float64 {
	first, second := costs[1]-costs[0], costs[2]-costs[1]
	if second <= resolution {
		return 0
	}
	return max(0, math.Log(second/max(first, resolution))/math.Log(float64(factor)))
}

func power(base, exponent int) int {
	product := 1
	for range exponent {
		product *= base
	}
	return product
}
