package proxy

import (
	"math/bits"
	"net/http"
	"sync/atomic"

	"outrider/sidecar/proxy/internal/dispatch"
)

// outcomes holds the results of the last 32 attempts on a backend, the newest in the lowest bit; 1 is a failure.
type outcomes struct{ failed atomic.Uint32 }

// maxRecentFailures is about the share of failures that the retry budget covers. A backend with more
// is not expected to rescue the requests of others, even just after a success.
const maxRecentFailures = 6

// add records a result, and reports whether a retry on the backend is likely to fail. Of concurrent results
// one may be lost, which changes little.
func (o *outcomes) add(failed bool) (failing bool) {
	before := o.failed.Load()
	after := before << 1
	if failed {
		after |= 1
	}
	if after != before { // most calls change nothing, and a load is cheaper
		o.failed.Store(after)
	}
	return failed || bits.OnesCount32(after) > maxRecentFailures
}

// recordOutcome updates whether the backend of an attempt is failing, which decides if a retry on it needs the
// budget, and if it keeps its share as a suspect.
func (x *forwarding) recordOutcome(f dispatch.Failure) {
	if f.Reason != dispatch.ClientFailed {
		failed := f.Reason != dispatch.NoFailure || x.resp.Status >= http.StatusInternalServerError || x.up.hidesFailure
		x.up.backend.SetFailing(x.up.pool.outcomes.add(failed))
		x.decision.Cluster.RecordAttempt(x.up.backend, failed)
	}
}
