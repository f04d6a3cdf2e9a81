package app

import (
	"time"
)

// A memoryWait describes the requests of one cluster that wait for limits.buffers. The cluster is empty
// for those that have not been routed yet.
type memoryWait struct {
	cluster  string
	requests int
	since    time.Time
}

// memoryWaits returns an entry for every cluster, whether or not its requests wait.
func (a *App) memoryWaits() []memoryWait {
	var all []memoryWait
	clusters := a.clusters.Current()
	for _, name := range clusters.Names {
		requests, since := clusters.ByName[name].WaitingForMemory()
		all = append(all, memoryWait{name, requests, since})
	}
	requests, since := a.proxy.WaitingForMemory()
	return append(all, memoryWait{"", requests, since})
}

// waitingForMemory returns the number of waiting requests by cluster.
func (a *App) waitingForMemory() map[string]int {
	counts := make(map[string]int)
	for _, w := range a.memoryWaits() {
		counts[w.cluster] = w.requests
	}
	return counts
}
