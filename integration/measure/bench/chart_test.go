//go:build integration

package main

import (
	"slices"
	"testing"

	"outrider/integration/measure/chart"
)

func TestTheChartHasTheMedianOfEachContender(t *testing.T) {
	stage := &bench{scenario: named(t, "c32"), entries: []entry{{contender: outrider()}, {contender: nginx()}}}
	f := finding{stage: stage, all: results{{{cpu: 16}, {cpu: 90}, {cpu: 17}}, {{cpu: 20}}}}
	want := []chart.Bar{{Title: "Outrider", Value: 17, Highlighted: true}, {Title: "nginx", Value: 20}}
	if got := f.chart().Bars; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
