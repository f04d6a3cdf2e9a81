package app

import (
	"fmt"

	"outrider/scripting/support/headroom"
	"outrider/sidecar/config"
)

// What a running cluster and a backend take, in bytes. Most of it is their history of the last minutes.
const (
	clusterMemory, backendMemory             = 14 << 10, 4 << 10
	clusterMetricMemory, backendMetricMemory = 28 << 10, 8 << 10
)

// checkClustersFit returns an error unless the memory has room for the clusters and backends that next adds to the
// running configuration, which is nil at a start.
func checkClustersFit(running, next *config.Config) error {
	has := make(map[string]int)
	if running != nil {
		for i := range running.Clusters {
			has[running.Clusters[i].Name] = len(running.Clusters[i].Backends)
		}
	}
	var clusters, backends int64
	for i := range next.Clusters {
		before, exists := has[next.Clusters[i].Name]
		if backends += int64(max(len(next.Clusters[i].Backends)-before, 0)); !exists {
			clusters++
		}
	}
	need := clusters*clusterMemory + backends*backendMemory
	if hasMetrics(next) {
		need += clusters*clusterMetricMemory + backends*backendMetricMemory
	}
	work := &headroom.Work{
		What:     fmt.Sprintf("the configuration, with %d new clusters and %d new backends,", clusters, backends),
		Estimate: need, Remedy: "give this sidecar fewer of them",
	}
	return headroom.Run(work, func(job *headroom.Job) error {
		job.Grow(need)
		return nil
	})
}
