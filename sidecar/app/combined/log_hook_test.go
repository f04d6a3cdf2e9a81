package combined

import (
	"strings"
	"sync/atomic"

	"github.com/sirupsen/logrus"
)

// logHook watches the log of the sidecar. It fails the test after a recovered panic, which the
// client of a disturbed request cannot tell from other failures. It also blocks console.log, as a
// built-in function that cannot be interrupted would, until the request has gone on without the call.
type logHook struct {
	traffic *traffic
	stalls  atomic.Int64
}

const (
	stallPrefix = "stall for " // followed by the id of an exchange
	maxStalls   = 3            // fewer than those that disable a version
)

func (*logHook) Levels() []logrus.Level { return logrus.AllLevels }

func (h *logHook) Fire(e *logrus.Entry) error {
	if p, ok := e.Data["panic"]; ok {
		h.traffic.t.Errorf("%s: %v", e.Message, p)
	}
	if _, id, ok := strings.Cut(e.Message, stallPrefix); ok && h.stalls.Add(1) <= maxStalls {
		x := h.traffic.find(id)
		x.stalled.Store(true)
		<-x.routed.happened
	}
	return nil
}
