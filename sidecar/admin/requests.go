package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

const (
	requestsPath = "/requests"

	defaultCountWait = 2 * time.Second
	maxCountWait     = time.Minute
	countInterval    = 5 * time.Millisecond // between two looks at the record
	// Under steady traffic, a request is often on its way to a backend just when the time is over. An assertion
	// waits this much longer for a moment without one.
	unlistedWait = 2 * time.Second

	maxOthers = 10
)

// Recorder keeps the last requests of a sidecar.
type Recorder interface {
	// Requests returns the recorded requests with a higher serial number, oldest first. It fails if
	// recording is off.
	Requests(after uint64) ([]TappedRequest, error)

	// ClearRequests forgets them.
	ClearRequests()
}

// RequestsStatus is the response to GET /requests.
type RequestsStatus struct {
	Requests []TappedRequest `json:"requests"`         // finished requests that match, oldest first; then the open connections of an assertion on the method TCP
	Error    string          `json:"error,omitempty"`  // their number is not the expected one
	Others   []TappedRequest `json:"others,omitempty"` // with an error: the last ones that do not match

	Closest    *ClosestRequest  `json:"closest,omitempty"`     // if too few match: the request that differs least
	InProgress []PendingRequest `json:"in_progress,omitempty"` // that match so far; only where overrides are allowed
	Incomplete string           `json:"incomplete,omitempty"`  // why more requests may match than are listed
	Warning    string           `json:"warning,omitempty"`     // the app's calls to the cluster may bypass the sidecar

	Now time.Time `json:"now,omitzero"` // the sidecar's time, which a later call can give as since
}

// ClosestRequest is a request that almost matches an assertion.
type ClosestRequest struct {
	ID          string   `json:"id"`          // request id, for `outrider explain`
	Request     string   `json:"request"`     // method and path
	Differences []string `json:"differences"` // such as: json amount is "50", not "500"
}

// PendingRequest is a request that has not ended yet.
type PendingRequest struct {
	ID      string    `json:"id"`      // request id, for `outrider explain`
	Request string    `json:"request"` // method and path
	At      time.Time `json:"at"`      // start time
}

// requests lists recorded requests. With a count it waits for them, and responds with 404 if their
// number is another one, or with 422 if it cannot be known.
func (a *api) requests(w http.ResponseWriter, r *http.Request) {
	want, err := parseAssertion(r.URL.RawQuery)
	if err != nil {
		newError(http.StatusBadRequest, "%v", err).write(w)
		return
	}
	if want.conditions != nil && !a.sidecar.MayOverride() {
		newError(http.StatusUnprocessableEntity, "headers, queries and bodies are not kept: %s", allowOverrides).write(w)
		return
	}
	found := &tally{want: want, matches: matches{copies: &a.copies}}
	defer found.matches.release()
	s, err := a.await(r.Context(), found)
	if err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	status := http.StatusOK
	if s.Error != "" {
		status = http.StatusNotFound
	}
	writeJSON(w, status, listedStatus{listing{found, a.sidecar, s}, s})
}

// await returns the verdict as soon as the number of requests is final: it is the expected one, too
// large, or the time is over. Since more requests could match, a count of 0 always takes that time.
func (a *api) await(ctx context.Context, found *tally) (*RequestsStatus, error) {
	want := found.want
	limit, look := time.NewTimer(want.Timeout), time.NewTicker(countInterval)
	defer limit.Stop()
	defer look.Stop()
	e, err := evidenceOf(a.sidecar, 0)
	if err == nil && e.Clusters != nil {
		err = cmp.Or(CheckCluster(want.Cluster, e.Clusters), CheckHostPattern(want.Host, e.Clusters))
	}
	found.cleared = e.Cleared
	lastLook := time.Now().Add(want.Timeout + unlistedWait)
	for over := false; err == nil; e, err = evidenceOf(a.sidecar, found.last) {
		found.add(&e)
		s, doubt := found.verdict(over)
		mayClear := errors.Is(doubt, errUnlisted) && time.Now().Before(lastLook)
		if s != nil || doubt != nil && !mayClear {
			if s != nil && found.found()+len(s.InProgress) == 0 && e.Bypass != nil {
				s.Warning = e.Bypass(want.Cluster, want.Host)
			}
			return s, doubt
		}
		select {
		case <-look.C:
		case <-limit.C:
			over = true
		case <-shutdownOf(ctx):
			return nil, errors.New("the sidecar is stopping")
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, err
}

func (a *api) clearRequests(w http.ResponseWriter, _ *http.Request) {
	a.sidecar.ClearRequests()
	writeJSON(w, http.StatusOK, RequestsStatus{Requests: []TappedRequest{}})
}

// Requests returns the recorded requests that the query of GET /requests selects. If they are not as
// many as it expects, Error says so.
func (c Client) Requests(ctx context.Context, query url.Values) (RequestsStatus, error) {
	var s RequestsStatus
	err := c.do(ctx, call{
		method: http.MethodGet, path: requestsPath + "?" + query.Encode(), timeout: maxCountWait + statusTimeout, alsoOK: http.StatusNotFound,
	}, &s)
	if err == nil && s.Requests == nil && s.Error == "" {
		err = fmt.Errorf("the response of %s has no list of requests: is it the admin listener of a sidecar?", c.Address)
	}
	return s, err
}

// ClearRequests makes the sidecar forget the recorded requests.
func (c Client) ClearRequests(ctx context.Context) error {
	return c.do(ctx, call{method: http.MethodDelete, path: requestsPath, timeout: statusTimeout}, new(RequestsStatus))
}
