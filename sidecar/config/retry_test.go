package config

import (
	"slices"
	"strings"
	"testing"
)

func TestRetryOnTakesStatusesAndWarnsWithoutRetries(t *testing.T) {
	c, err := loadText(clusterOne("    retry_on: [429, unavailable, 502-504]\n    retries: 0\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Cluster("one").RetryStatuses(); !slices.Equal(got, []StatusRange{{429, 429}, {502, 504}}) {
		t.Errorf("the statuses are %v", got)
	}
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "clusters.one.retry_on has no effect") {
		t.Errorf("the warnings are %q", c.Warnings)
	}
}
