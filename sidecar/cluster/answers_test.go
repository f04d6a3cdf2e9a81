package cluster

import (
	"slices"
	"testing"
	"time"
)

func TestAnSRVTargetHasOnlyItsLatestWeightAndPriority(t *testing.T) {
	usual, other := dnsValue{host: "a.", weight: 10}, dnsValue{host: "b."}
	for _, changed := range []dnsValue{{host: "a.", weight: 1}, {host: "a.", weight: 10, priority: 1}} {
		var a answers
		for i, values := range [][]dnsValue{{usual, other}, {changed, other}, {usual, other}, {usual}} {
			if a.replace(values, time.Unix(int64(i), 0)); !slices.Equal(a.inUse, values) {
				t.Errorf("answer %d: %v are in use, want %v", i, a.inUse, values)
			}
		}
	}
}
