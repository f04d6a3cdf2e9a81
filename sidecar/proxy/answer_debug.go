package proxy

import (
	"strconv"
	"time"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
)

// appendDebugHeaders appends Server-Timing if the settings ask for it, and
// X-Outrider-Explain if the client is allowed to see it. The response's fields begin at start.
func (x *forwarding) appendDebugHeaders(dst []byte, start, status int) []byte {
	if x.settings.ServerTiming {
		dst = x.appendTiming(dst)
	}
	if x.settings.MayExplain == nil {
		return dst
	}
	if value, asked := x.req.Lookup(x.head, http1.XOutriderExplain); asked && x.settings.MayExplain(value) {
		dst = x.appendExplanation(markPrivate(dst, start, status))
	}
	return dst
}

// appendExplanation appends the routing decision and the attempts so far as a
// dictionary of structured fields (RFC 9651, 3.2). The id finds the request in logs and
// in `outrider explain`.
func (x *forwarding) appendExplanation(dst []byte) []byte {
	d := &x.decision
	dst = append(dst, "X-Outrider-Explain: id="...)
	dst = appendQuoted(dst, string(x.requestID()))
	outcome := d.Outcome
	if outcome == "" {
		outcome = "ok"
	}
	dst = appendMember(dst, "outcome", outcome)
	if d.Cluster != nil {
		dst = appendMember(dst, "cluster", d.Cluster.Name())
	}
	dst = appendMember(dst, "rule", d.Rule)
	dst = appendMember(dst, "override", d.Override)
	if x.span != nil {
		dst = appendMember(dst, "trace", x.span.TraceParent())
	}
	dst = appendMember(dst, "script", d.Version)
	if b := x.up.backend; b != nil {
		dst = appendMember(dst, "backend", b.Address())
		dst = append(dst, ", tries="...)
		dst = strconv.AppendInt(dst, int64(x.summary.Attempts), 10)
	}
	dst = appendMember(dst, "cassette", x.summary.Cassette)
	for i, failed := range x.summary.Failed {
		if i == 0 {
			dst = append(dst, ", failed=("...)
		} else {
			dst = append(dst, ' ')
		}
		dst = appendQuoted(dst, failed.Backend.Address+": "+failed.Err.Error())
	}
	if len(x.summary.Failed) > 0 {
		dst = append(dst, ')')
	}
	return append(dst, "\r\n"...)
}

func appendMember(dst []byte, key, value string) []byte {
	if value == "" {
		return dst
	}
	dst = append(dst, ", "...)
	dst = append(dst, key...)
	dst = append(dst, '=')
	return appendQuoted(dst, value)
}

// appendTiming appends the durations of the finished steps in milliseconds
// (https://www.w3.org/TR/server-timing/).
func (r *Request) appendTiming(dst []byte) []byte {
	at, now := &r.steps.at, r.server.clock()
	if at[summary.Routing] == 0 {
		return dst // the head was invalid
	}
	dst = append(dst, "Server-Timing: route"...)
	if at[summary.Connecting] == 0 {
		return append(appendDuration(dst, now-at[summary.Routing]), "\r\n"...)
	}
	dst = appendDuration(dst, at[summary.Connecting]-at[summary.Routing])
	picked := r.steps.picked
	if picked == 0 {
		picked = now
	}
	dst = appendDuration(append(dst, ", pick"...), picked-at[summary.Connecting])
	switch waiting := at[summary.Waiting]; {
	case waiting != 0:
		dst = appendDuration(append(dst, ", connect"...), waiting-picked)
		dst = appendDuration(append(dst, ", upstream"...), now-waiting)
	case r.steps.picked != 0:
		dst = appendDuration(append(dst, ", connect"...), now-picked)
	}
	return append(dst, "\r\n"...)
}

func appendDuration(dst []byte, d time.Duration) []byte {
	dst = append(dst, ";dur="...)
	return strconv.AppendFloat(dst, float64(d.Microseconds())/1e3, 'f', 3, 64)
}
