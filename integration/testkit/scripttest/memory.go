package scripttest

import (
	"runtime/debug"
	"testing"

	"outrider/scripting/support/headroom"
)

// LimitMemory makes the process look like a container of total bytes, of which some are free, until the test ends.
// The test must not be parallel.
func LimitMemory(t *testing.T, total, free int64) {
	t.Helper()
	const ample = 1 << 40
	t.Cleanup(func() { headroom.SetLimit(headroom.Limit{}) })
	headroom.SetLimit(headroom.Limit{Total: total, Outside: func() int64 { return -ample }})
	debug.FreeOSMemory()
	var excess int64
	_ = headroom.Run(new(headroom.Work), func(job *headroom.Job) error {
		excess = job.Free() - ample - free
		return nil
	})
	headroom.SetLimit(headroom.Limit{Total: total, Outside: func() int64 { return excess }})
}
