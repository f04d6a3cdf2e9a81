package main

import (
	"slices"
	"time"

	"outrider/integration/measure/chart"
)

// chart returns the share of sidecars that have stopped using the backend over the time
// since the first did, with a line for each size and loss.
func (r *report) chart() chart.Lines {
	c := chart.Lines{
		X: chart.Axis{Title: "ms since the first ejection", Min: 0.1, Max: 1000},
		Y: chart.Axis{Title: "% of sidecars", Max: 100},
	}
	var sizes []int
	for i := range r.spreads {
		s := &r.spreads[i]
		if s.real {
			continue
		}
		if !slices.Contains(sizes, s.size) {
			sizes = append(sizes, s.size)
		}
		c.Lines = append(c.Lines, chart.Line{Title: s.title(), Color: len(sizes) - 1, Dashed: s.loss > 0, Points: s.curve()})
	}
	return c
}

// curve returns the cumulative share of sidecars over all failures.
func (s *series) curve() []chart.Point {
	var all []time.Duration
	for _, d := range s.deaths {
		all = append(all, d.behind...)
	}
	slices.Sort(all)
	points := make([]chart.Point, len(all))
	for i, d := range all {
		points[i].X = max(float64(d.Microseconds())/1000, 0.1)
		points[i].Y = 100 * float64(i+1) / float64(len(all))
	}
	return points
}
