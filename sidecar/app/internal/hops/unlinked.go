package hops

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"outrider/sidecar/app/internal/history"
	"outrider/sidecar/app/internal/upstream"
)

// maxUnlinked limits the calls that are examined for one report.
const maxUnlinked = 1000

// Unlinked counts the calls to services that an app made during a request, with an id and a trace
// that no request to the app has. The app has probably not passed them on.
type Unlinked struct {
	Calls int `json:"calls"`

	// One of these calls, a failed one if there is any.
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Status  int    `json:"status"`
}

// findUnlinked sets Unlinked for the requests that went to the app.
func (r Record) findUnlinked(requests []Request, now time.Time) {
	calls := r.unexplained(r.callsDuring(requests, now), now)
	slices.SortFunc(calls, func(a, b Request) int {
		return cmp.Or(trueFirst(a.isError(), b.isError()), cmp.Compare(a.Began, b.Began))
	})
	for i := range requests {
		for _, call := range calls {
			if one := &requests[i]; one.keptAppBusyAt(call.Began) {
				if one.Unlinked == nil {
					one.Unlinked = &Unlinked{ID: call.ID, Cluster: call.Cluster, Status: call.Status}
				}
				one.Unlinked.Calls++
			}
		}
	}
}

func (r *Request) keptAppBusyAt(at time.Duration) bool {
	return r.Cluster == upstream.AppCluster && r.distance(at) == 0
}

func (r *Request) isError() bool { return r.Failed || r.Status >= http.StatusBadRequest }

// callsDuring returns the calls that the app began while it had one of the requests.
func (r Record) callsDuring(requests []Request, now time.Time) []Request {
	if len(requests) == 0 {
		return nil
	}
	calls := make(map[uint64]Request)
	isWanted := func(fromApp bool, cluster string, start time.Time) bool {
		if !fromApp || !r.IsService(cluster) || len(calls) == maxUnlinked {
			return false
		}
		began := start.Sub(r.Started)
		return slices.ContainsFunc(requests, func(one Request) bool { return one.keptAppBusyAt(began) })
	}
	for _, w := range r.Waits.All(now) {
		if isWanted(w.FromApp, w.Cluster, w.Start) {
			calls[w.UID] = r.waiting(&w.Wait, now)
		}
	}
	r.visit(func(f *history.Finished) {
		if isWanted(f.FromApp, f.Cluster, f.Start) {
			calls[f.UID] = r.finished(f)
		}
	})
	return slices.Collect(maps.Values(calls))
}

// unexplained removes the calls that have the id or the trace of any request to the app.
func (r Record) unexplained(calls []Request, now time.Time) []Request {
	if len(calls) == 0 {
		return nil
	}
	received := make(map[string]bool) // has the ids and traces of the calls
	for _, call := range calls {
		received[call.ID], received[call.Trace] = false, false
	}
	delete(received, "")
	note := func(fromApp bool, keys ...[]byte) {
		for _, key := range keys {
			if _, wanted := received[string(key)]; wanted && !fromApp {
				received[string(key)] = true
			}
		}
	}
	for _, w := range r.Waits.All(now) {
		note(w.FromApp, []byte(w.ID), []byte(w.TraceID))
	}
	r.visit(func(f *history.Finished) { note(f.FromApp, f.ID, f.TraceID) })
	return slices.DeleteFunc(calls, func(call Request) bool { return received[call.ID] || received[call.Trace] })
}

func (u *Unlinked) String() string {
	calls := "a call"
	if u.Calls > 1 {
		calls = fmt.Sprintf("%d calls", u.Calls)
	}
	status := "no response"
	if u.Status != 0 {
		status = strconv.Itoa(u.Status)
	}
	return fmt.Sprintf("its app seems not to pass on X-Request-Id or traceparent; meanwhile it made %s with another id, such as %s to %s (%s)",
		calls, u.ID, u.Cluster, status)
}
