package admin

import (
	"context"
	"net/http"
	"net/url"
)

const rewindPath = "/cassettes/rewind"

// RewindStatus is the response to POST /cassettes/rewind.
type RewindStatus struct {
	Clusters []string `json:"clusters"` // whose cassettes were rewound
}

// UnsavedStatus describes recorded requests that could not be written to their cassette.
type UnsavedStatus struct {
	File     string `json:"file"`     // path of the cassette
	Requests int    `json:"requests"` // number of recordings that are only in memory
	Reason   string `json:"reason"`   // why the last write has failed
}

// rewindRoute returns the endpoint for [Options].Rewind.
func rewindRoute(rewind func(clusters ...string) (RewindStatus, error)) route {
	return route{method: http.MethodPost, path: rewindPath, handle: func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		for name := range query {
			if name != "cluster" {
				newError(http.StatusBadRequest, "%s has no parameter %q; use cluster=NAME", rewindPath, name).write(w)
				return
			}
		}
		status, err := rewind(query["cluster"]...)
		if err != nil {
			newError(http.StatusUnprocessableEntity, "%v", err).write(w)
			return
		}
		writeJSON(w, http.StatusOK, status)
	}}
}

// Rewind rewinds the cassettes of these clusters, or all without any.
func (c Client) Rewind(ctx context.Context, clusters ...string) (RewindStatus, error) {
	path := url.URL{Path: rewindPath, RawQuery: url.Values{"cluster": clusters}.Encode()}
	var s RewindStatus
	err := c.do(ctx, call{method: http.MethodPost, path: path.String(), timeout: writeTimeout}, &s)
	return s, err
}
