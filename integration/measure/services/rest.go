//go:build linux

package main

import (
	"context"
	"time"

	"github.com/prometheus/procfs"
)

// cost holds the average use of one sidecar of a mesh at rest.
type cost struct {
	sidecars int
	cpu      float64 // milliseconds per second
	memory   float64 // bytes that no file backs
	traffic  float64 // bytes sent per second, with the headers of the packets
}

// rest measures the ring while it has no requests.
func (m *mesh) rest(ctx context.Context, d time.Duration) (cost, error) {
	before, err := m.totals()
	if err != nil {
		return cost{}, err
	}
	began := time.Now()
	if err := pause(ctx, d); err != nil {
		return cost{}, err
	}
	after, err := m.totals()
	n := float64(len(m.sidecars))
	each := n * time.Since(began).Seconds()
	return cost{len(m.sidecars), (after.cpu - before.cpu) / each, after.memory / n, (after.traffic - before.traffic) / each}, err
}

// totals returns the sums of all sidecars so far.
func (m *mesh) totals() (sum cost, err error) {
	for _, s := range m.sidecars {
		threads, err := procfs.AllThreads(s.command.Process.Pid)
		if err != nil {
			return sum, err
		}
		for _, thread := range threads {
			used, err := thread.Schedstat()
			if err != nil {
				return sum, err
			}
			sum.cpu += float64(used.RunningNanoseconds) / 1e6
		}
		status, err := threads[0].NewStatus()
		if err != nil {
			return sum, err
		}
		sum.memory += float64(status.RssAnon)
	}
	self, err := procfs.Self()
	if err != nil {
		return sum, err
	}
	interfaces, err := self.NetDev()
	sum.traffic = float64(interfaces["lo"].TxBytes)
	return sum, err
}
