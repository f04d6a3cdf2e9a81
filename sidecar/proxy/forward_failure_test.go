package proxy

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
	"outrider/sidecar/proxy/internal/dispatch"
)

// failureTable defines what each failure means. The first row that matches decides; a dot
// matches everything.
//
// method: idem may be repeated (RFC 9110, 9.2.2), once may not. body: none, kept (still in
// the retry buffer) or long. conn: fresh, used for earlier requests, own if it authenticates
// the client, or guess if the backend may not speak the protocol. server: silent, or
// noop if it says, or the policy assumes, that it did nothing with the request. retries:
// left, none (the policy's are used up) or budget (all backends fail, and the cluster's budget is used up).
const failureTable = `
reason             phase             method  body  conn   server  retries | action           status counts

# The error is the client's.
clientFailed       .                 .       .     .      .       .       | none             0      -

# The client has the response head: only the end of its connection shows that the rest is missing.
localError         sendingBody       .       .     .      .       .       | none             502    -
truncated          sendingBody       .       .     .      .       .       | none             502    reset
idleTimeout        .                 .       .     .      .       .       | none             504    -

# Another attempt would not help, or there is no time for it.
requestTimeout     .                 .       .     .      .       .       | none             504    -
otherProtocol      .                 .       .     .      .       .       | none             501    -
# The backend may still be working on the request, or wait for more of what it does not understand.
responseTimeout    .                 .       .     guess  .       .       | none             504    -
responseTimeout    .                 .       .     .      .       .       | none             504    timeout
# The backend has processed the request.
truncated          readingHead       .       .     .      .       .       | none             502    reset
malformed          readingHead       .       .     .      .       .       | none             502    -
localError         readingHead       .       .     .      .       .       | none             502    -
failureStatus      .                 .       .     .      .       .       | none             .      status

# A status of retry_on does not show that the backend did nothing.
retryStatus        .                 once    .     .      .       .       | none             .      -
retryStatus        .                 .       long  .      .       .       | none             .      -
retryStatus        .                 .       .     own    .       .       | none             .      -
retryStatus        .                 .       .     .      .       left    | retryElsewhere   .      -
retryStatus        .                 .       .     .      .       .       | none             .      -

# A sidecar has handed the request back. With proof (noop), no app has seen it, and moving it is no retry.
appDown            .                 .       long  .      .       .       | none             .      -
appDown            .                 .       .     own    .       .       | none             .      -
appDown            .                 .       .     .      noop    .       | retryElsewhere   .      -
appDown            .                 idem    .     .      silent  left    | retryElsewhere   .      -
appDown            .                 .       .     .      .       .       | none             .      -

# gRPC: the status UNAVAILABLE proves nothing, so only the policy (noop) allows another attempt.
unavailable        .                 .       .     own    .       .       | none             .      -
unavailable        .                 .       none  .      noop    left    | retryElsewhere   .      -
unavailable        .                 .       kept  .      noop    left    | retryElsewhere   .      -
unavailable        .                 .       .     .      .       .       | none             .      -

# HTTP/2 has turned the request away, which is no retry and says nothing about the backend.
closedEarly        .                 .       .     own    .       .       | none             502    -
closedEarly        .                 .       none  .      noop    .       | resend           502    -
closedEarly        .                 .       kept  .      noop    .       | resend           502    -
connectFailure     .                 .       .     own    .       left    | retryElsewhere   502    connect
connectFailure     .                 .       .     own    .       .       | none             502    connect
connectFailure     .                 .       none  .      noop    .       | resend           502    -
connectFailure     .                 .       kept  .      noop    .       | resend           502    -

# Without a connection nothing was sent.
localError         connecting        .       .     .      .       left    | retryElsewhere   502    -
connectionRefused  .                 .       .     .      .       left    | retryElsewhere   502    refused
connectFailure     .                 .       .     .      .       left    | retryElsewhere   502    connect
handshakeFailed    .                 .       .     .      .       left    | retryElsewhere   502    connect
connectTimeout     .                 .       .     .      .       left    | retryElsewhere   504    connect
localError         connecting        .       .     .      .       .       | none             502    -
connectionRefused  .                 .       .     .      .       .       | none             502    refused
connectFailure     .                 .       .     .      .       .       | none             502    connect
handshakeFailed    .                 .       .     .      .       .       | none             502    connect
connectTimeout     .                 .       .     .      .       .       | none             504    connect

# NTLM and Negotiate authenticate the connection: on another one the request would fail.
.                  .                 .       .     own    .       .       | none             502    -

# The rest may have been processed: it is repeated only if that is possible and does no harm.
closedEarly        .                 .       long  fresh  .       .       | none             502    reset
closedEarly        .                 once    .     fresh  silent  .       | none             502    reset
closedEarly        .                 .       .     fresh  .       left    | retryElsewhere   502    reset
closedEarly        .                 .       .     fresh  .       .       | none             502    reset
.                  .                 .       long  .      .       .       | none             502    -
.                  .                 once    .     .      silent  .       | none             502    -
.                  .                 .       .     fresh  .       left    | retryElsewhere   502    -
.                  .                 .       .     guess  .       left    | retryElsewhere   502    -
# The backend may have closed the connection because it was idle. That says nothing about
# its health, and its other idle connections may be closing too.
.                  .                 .       .     used   .       left    | retryFresh       502    -
.                  .                 .       .     .      .       .       | none             502    -
`

var (
	reasonNames = []string{"noFailure", "clientFailed", "requestTimeout", "localError", "connectionRefused", "connectFailure",
		"connectTimeout", "handshakeFailed", "closedEarly", "truncated", "malformed", "otherProtocol", "responseTimeout", "idleTimeout", "unavailable", "retryStatus", "failureStatus", "appDown"}
	phaseNames = []string{"connecting", "awaitingResponse", "readingHead", "sendingBody"}
	kindNames  = []string{"-", "refused", "connect", "timeout", "reset", "status"}
)

type tableRow struct {
	when, then []string
	used       bool
}

func tableRows(t *testing.T) []*tableRow {
	t.Helper()
	var rows []*tableRow
	for line := range strings.Lines(failureTable) {
		left, right, is := strings.Cut(line, "|")
		if !is || strings.HasPrefix(line, "reason") {
			continue
		}
		row := &tableRow{when: strings.Fields(left), then: strings.Fields(right)}
		if len(row.when) != 7 || len(row.then) != 3 {
			t.Fatalf("not a row: %q", line)
		}
		rows = append(rows, row)
	}
	return rows
}

// matches compares words where the pattern has no dot.
func matches(pattern, words []string) bool {
	for i, word := range pattern {
		if word != "." && word != words[i] {
			return false
		}
	}
	return true
}

func TestHandlingOfEachKindOfFailure(t *testing.T) {
	if len(reasonNames) != int(dispatch.Reasons) {
		t.Fatalf("%d reasons have %d names", dispatch.Reasons, len(reasonNames))
	}
	rows := tableRows(t)
	faketime.Test(t, func(t *testing.T) { // real time refills the retry budget
		for f, words := range possibleFailures {
			row := firstMatch(rows, words)
			if row == nil {
				t.Errorf("no row for %v", words)
				continue
			}
			action, counts := dispatched(f, words[6]), countsAs(f)
			if action == "resend" {
				counts = NoFailure
			}
			if got := []string{action, fmt.Sprint(statusFor(f.Reason)), kindNames[counts]}; !matches(row.then, got) {
				t.Errorf("%v: got %v, want %v (row %v)", words, got, row.then, row.when)
			}
		}
	})
	for _, row := range rows {
		if !row.used {
			t.Errorf("the row %v decides nothing", row.when)
		}
	}
}

// balanced is a request that the balancer places, and that never waits.
type balanced struct {
	dispatch.Request
	cluster *cluster.Cluster
}

func (r balanced) Pick(tried *cluster.Tried) *cluster.Backend { return r.cluster.Pick(tried) }

func (balanced) MayWait() bool { return false }

func (balanced) TimeLeft() time.Duration { return time.Hour }

// dispatched returns the action that follows a failure in a cluster of two backends.
func dispatched(f dispatch.Failure, retries string) string {
	policy := &cluster.Policy{Retries: 1}
	if retries == "none" {
		policy.Retries = 0
	}
	c := cluster.New("app", policy, rand.New(rand.NewPCG(1, 2)))
	c.SetMembers([]cluster.Member{{Addr: netaddr.TCP(netip.MustParseAddrPort("127.0.0.1:1"))}, {Addr: netaddr.TCP(netip.MustParseAddrPort("127.0.0.1:2"))}})
	var d dispatch.Dispatcher
	d.Begin(balanced{cluster: c}, dispatch.Decision{Cluster: c, Policy: policy})
	first, resent := d.First(), d.Resends(f)
	for retries == "budget" && c.MayRetry() {
	}
	for _, b := range c.Backends() {
		b.SetFailing(true)
	}
	switch next := d.Next(first, f); {
	case next.Backend == nil:
		return "none"
	case resent:
		return "resend"
	case next.Fresh:
		return "retryFresh"
	}
	return "retryElsewhere"
}

func firstMatch(rows []*tableRow, words []string) *tableRow {
	for _, row := range rows {
		if matches(row.when, words) {
			row.used = true
			return row
		}
	}
	return nil
}

// possibleFailures yields all failures that can occur, with their words in the table.
func possibleFailures(yield func(dispatch.Failure, []string) bool) {
	for reason := dispatch.ClientFailed; reason < dispatch.Reasons; reason++ {
		for phase := dispatch.Connecting; phase <= dispatch.SendingBody; phase++ {
			for _, method := range []string{"idem", "once"} {
				for _, body := range []string{"none", "kept", "long"} {
					for _, conn := range []string{"fresh", "used", "own", "guess"} {
						for _, server := range []string{"silent", "noop"} {
							for _, retries := range []string{"left", "none", "budget"} {
								f := dispatch.Failure{
									Reason: reason, Phase: phase, Idempotent: method == "idem", Replayable: body != "long", Reused: conn == "used" || conn == "own", Dedicated: conn == "own", Guessed: conn == "guess",
									Unprocessed: server == "noop",
								}
								if reason == dispatch.AppDown {
									f.HandBack = map[string]dispatch.HandBack{"noop": dispatch.Proven, "silent": dispatch.Unproven}[server]
								}
								words := []string{reasonNames[reason], phaseNames[phase], method, body, conn, server, retries}
								if possible(reason, phase) && (!f.Guessed || phase == dispatch.AwaitingResponse) && !yield(f, words) {
									return
								}
							}
						}
					}
				}
			}
		}
	}
}

// possible reports whether an attempt can fail for this reason in this phase.
func possible(r dispatch.Reason, p dispatch.Phase) bool {
	switch r {
	case dispatch.ClientFailed, dispatch.LocalError:
		return true
	case dispatch.RequestTimeout:
		return p != dispatch.SendingBody
	case dispatch.ClosedEarly, dispatch.Unavailable, dispatch.OtherProtocol:
		return p == dispatch.AwaitingResponse
	case dispatch.ResponseTimeout, dispatch.Malformed:
		return p == dispatch.AwaitingResponse || p == dispatch.ReadingHead
	case dispatch.Truncated:
		return p == dispatch.ReadingHead || p == dispatch.SendingBody
	case dispatch.IdleTimeout:
		return p == dispatch.SendingBody
	case dispatch.RetryStatus, dispatch.FailureStatus, dispatch.AppDown:
		return p == dispatch.ReadingHead
	}
	return p == dispatch.Connecting
}
