package app

import (
	"fmt"
	"time"

	"outrider/sidecar/admin"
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

// memoryProblems returns a problem for each cluster whose requests wait.
func (a *App) memoryProblems() (problems []admin.ProblemStatus) {
	for _, w := range a.memoryWaits() {
		if w.requests == 0 {
			continue
		}
		who := "requests to cluster " + w.cluster
		if w.cluster == "" {
			who = "requests to all clusters"
		}
		problems = append(problems, admin.ProblemStatus{
			Kind: admin.ProblemMemory, State: "bad", Cluster: w.cluster, Since: w.since, Requests: w.requests, Backends: []string{},
			Text:    fmt.Sprintf("%s have been waiting for memory (%d now)", who, w.requests),
			Details: []string{"Unless a backend or a disk hangs, raise limits.buffers. By default it is a quarter of the sidecar's memory."},
		})
	}
	return problems
}
