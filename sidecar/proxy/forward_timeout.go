package proxy

import (
	"strconv"
	"time"

	"github.com/sirupsen/logrus"
)

// startTimeout sets the deadline of the request: the timeout that the router chose, or the
// one that a gRPC client announces if that is shorter.
func (x *forwarding) startTimeout() {
	x.timeout = x.decision.Timeout
	if x.timeout > 0 && x.timeout > x.responseLimit() && !x.isCopy() {
		x.warnOfLongTimeout()
	}
	isCall := x.isGRPC()
	if isCall {
		if announced, ok := x.announcedTimeout(); ok && (x.timeout == 0 || announced < x.timeout) {
			x.timeout = announced
		}
		if x.started == 0 && !x.settings.observed() { // callAge needs it even then
			x.started = x.server.clock()
		}
	}
	x.restarts = x.timeout > 0 && !isCall
	if x.timeout > 0 {
		x.due.Store(int64(x.server.clock() + x.timeout))
	}
}

// warnOfLongTimeout logs that the cluster's limit ends a wait before the decision's timeout does. It does
// so once for each cluster, and again after that limit has changed.
func (x *forwarding) warnOfLongTimeout() {
	if x.policy.NeedsNoBackend() {
		return
	}
	name, limit := x.decision.Cluster.Name(), x.responseLimit()
	if logged, _ := x.server.shortTimeouts.Swap(name, limit); logged == limit {
		return
	}
	x.server.options.Log.WithFields(logrus.Fields{"cluster": name, "timeout": x.timeout.String(), "cluster_timeout": limit.String()}).
		Warn("a decision's timeout cannot extend a timeouts.response that the configuration sets; raise or remove that key")
}

// restartTimeout starts the timeout again from data that the client sent so long ago, unless it has expired.
// The upload's task calls it.
func (x *routed) restartTimeout(ago time.Duration) {
	if x.restarts && !x.timedOut() {
		x.due.Store(int64(max(x.deadline(), x.server.clock()-ago+x.timeout)))
	}
}

// deadline returns when the request's own timeout expires, on the server's clock; 0 if it has none.
func (x *routed) deadline() time.Duration {
	if x.timeout <= 0 {
		return 0
	}
	return time.Duration(x.due.Load())
}

// timedOut reports whether the request's own timeout has expired.
func (x *routed) timedOut() bool { return x.timeout > 0 && x.server.clock() >= x.deadline() }

// capTimeout returns limit, or the rest of the request's own timeout if that is shorter.
func (x *routed) capTimeout(limit time.Duration) time.Duration {
	if x.timeout <= 0 {
		return limit
	}
	return max(min(limit, x.deadline()-x.server.clock()), time.Millisecond)
}

// sendLimit returns how long the backend may take to accept a piece of the request.
func (x *routed) sendLimit() time.Duration {
	if x.restarts {
		return min(x.policy.StreamIdle, x.timeout)
	}
	return x.capTimeout(x.policy.StreamIdle)
}

// announcedTimeout returns the time that a gRPC client gives its call; false if the call has no deadline.
func (r *Request) announcedTimeout() (time.Duration, bool) {
	return parseGRPCTimeout(string(r.otherField("grpc-timeout")))
}

// parseGRPCTimeout parses the value of a grpc-timeout field: up to 8 digits and a unit
// (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).
func parseGRPCTimeout(s string) (time.Duration, bool) {
	if len(s) < 2 || len(s) > 9 {
		return 0, false
	}
	var unit time.Duration
	switch s[len(s)-1] {
	case 'H':
		unit = time.Hour
	case 'M':
		unit = time.Minute
	case 'S':
		unit = time.Second
	case 'm':
		unit = time.Millisecond
	case 'u':
		unit = time.Microsecond
	case 'n':
		unit = time.Nanosecond
	default:
		return 0, false
	}
	n, err := strconv.ParseUint(s[:len(s)-1], 10, 32)
	if err != nil {
		return 0, false
	}
	const longest = 1000 * time.Hour // 8 digits of hours would overflow a clock
	if time.Duration(n) > longest/unit {
		return longest, true
	}
	return max(time.Duration(n)*unit, time.Millisecond), true
}
