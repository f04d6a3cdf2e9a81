package combined

import (
	"sync/atomic"

	"outrider/sidecar/app"
)

// socketUsage has the percentages of a memory limit that the sidecar reads in turn as the usage of its sockets.
type socketUsage []int64

func (u socketUsage) apply(o *app.Options) {
	if u == nil {
		return
	}
	const limit = 256 << 20
	var readings atomic.Int64
	o.TotalMemory = limit
	o.SocketMemory = func() int64 { return limit / 100 * u[int(readings.Add(1)-1)%len(u)] }
}
