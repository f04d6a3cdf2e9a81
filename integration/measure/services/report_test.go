//go:build linux && integration

package main

import (
	"strings"
	"testing"
	"time"
)

func TestTheReportExtrapolatesAndNamesTheWorstRound(t *testing.T) {
	const ms = time.Millisecond
	r := report{
		costs:     []cost{{10, 5, 10 << 20, 1000}, {50, 4, 11 << 20, 1040}},
		adoptions: []adoption{{30 * ms, 10 * ms, 20 * ms}, {900 * ms, 40 * ms, 50 * ms}, {60 * ms, 70 * ms, 80 * ms}},
	}
	for _, want := range []string{"| 1000, calculated | 4.0 | 34.8 | 5.9 |", "| the first | 40 | 60 |", "| all | 80 | 900 |"} {
		if got := r.markdown(); !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}
