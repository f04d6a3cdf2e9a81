package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/dispatch"
)

// react replaces the decision if the router has another one for the result of fetch: a response,
// or err. It reports false if the client gets that result.
func (x *exchange) react(err error) bool {
	status, ok := x.result(err)
	if !ok {
		return false
	}
	next := x.decision.React(status)
	if next == nil {
		return false
	}
	switch {
	case next.Respond != nil, next.Fault != nil:
	case errors.Is(x.dispatcher.Interrupted(), stream.ErrHalfClosed): // a late request could overwrite a newer one
		x.summary.Note = fmt.Sprintf("the router has another decision for %s, but the client has left", resultName(status))
		return false
	case x.notLive != nil && !cmp.Or(next.Cluster, x.decision.Cluster).Policy().NeedsNoBackend():
		x.summary.Note = fmt.Sprintf("the router has another decision for %s, but %v", resultName(status), x.notLive)
		return false
	case !x.canSendAgain():
		x.summary.Note = fmt.Sprintf("the router has another decision for %s, but the body was not kept: it is larger than script.body (%d bytes), or limits.buffers is reached", resultName(status), x.settings.Limits.Body)
		x.server.counts.reactions.add(status, false)
		return false
	}
	x.server.counts.reactions.add(status, true)
	if err == nil {
		x.recordFailed(x.up.backend, fmt.Errorf("%w, for which the router has another decision", statusError(status)))
		x.recordAhead()
		x.discardResponse()
	}
	x.interruptRecording(summary.ByProxy, "the router has made another decision")
	if status == 0 || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError {
		x.failed = append(x.failed, x.dispatcher.Tried()...)
	}
	x.beginAgain()
	left := x.decision.Cluster
	x.summary.Left = left.Name()
	if x.decision = *next; next.Cluster == nil {
		x.decision.Cluster = left // the response takes its place
	}
	return true
}

// result returns the status of the response that fetch has received, or 0 if no backend has
// responded. It returns false if the client or the sidecar caused the end.
func (x *exchange) result(err error) (status int, ok bool) {
	if err == nil {
		return x.resp.Status, x.resp.Status != http.StatusSwitchingProtocols
	}
	fault, isFault := errors.AsType[*Fault](err)
	if !isFault || errors.Is(err, stream.ErrStopped) {
		return 0, false
	}
	return 0, fault.Status == http.StatusBadGateway || fault.Status == http.StatusServiceUnavailable || fault.Status == http.StatusGatewayTimeout
}

// beginAgain prepares the exchange for another decision on the same request.
func (x *exchange) beginAgain() {
	if x.selfCall {
		x.endSelfCall()
	}
	x.forgetSource()
	x.resp.Reset()
	x.program, x.traits = nil, traits{}
	x.tried, x.dispatcher = append(x.tried, x.dispatcher.Tried()...), dispatch.Dispatcher{}
	x.up, x.timeout, x.affinity, x.tape = upstream{}, 0, stickySession{}, tape{}
	x.requestSent, x.summary.Phase = false, summary.Connecting
}

// resultName describes a response, or that there was none.
func resultName(status int) string {
	if status == 0 {
		return "error"
	}
	return strconv.Itoa(status)
}

// reactionCounts counts the responses for which the router had another decision: those after which
// it was carried out, and those after which the request could not be sent again.
type reactionCounts struct{ done, refused [1000]atomic.Uint64 }

func (c *reactionCounts) add(status int, done bool) {
	if done {
		c.done[status].Add(1)
	} else {
		c.refused[status].Add(1)
	}
}

// ReactionCount is the number of responses with one status for which the router had another decision.
type ReactionCount struct {
	Response string // Response is a status, or "error" if there was no response.
	Done     uint64 // The other decision was carried out this many times.
	Refused  uint64 // Refused counts the requests whose body was too long to be sent again.
}

func (c *reactionCounts) all() []ReactionCount {
	var all []ReactionCount
	for status := range c.done {
		if done, refused := c.done[status].Load(), c.refused[status].Load(); done+refused > 0 {
			all = append(all, ReactionCount{resultName(status), done, refused})
		}
	}
	return all
}
