package admin

import (
	"net/http"
	"time"
)

// Historian remembers what has happened lately.
type Historian interface {
	// Failures returns the failed requests of the last minutes in groups, the latest first. It fails
	// if recording is off.
	Failures() ([]FailureStatus, error)

	// Changes returns the last changes of backends, script, configuration and app, the latest first.
	Changes(Reader) []ChangeStatus

	// Overdue returns a few requests of each cluster that have waited far longer than usual, the oldest first.
	Overdue() []WaitingRequest
}

// FailuresStatus is the response to GET /failures. New keys may be added; lists are never null.
type FailuresStatus struct {
	Failures []FailureStatus `json:"failures"`
	Window   Seconds         `json:"window_seconds"` // time for which failures are kept

	Overdue []WaitingRequest `json:"overdue"` // a few requests of each cluster that have been waiting far longer than usual
}

// FailureStatus describes failed requests with the same cluster, status and reason. Requests fail if
// the response has a server error (HTTP or gRPC), is incomplete or missing.
type FailureStatus struct {
	Cluster  string          `json:"cluster"` // empty: none was selected
	Status   int             `json:"status"`  // sent to the client; 0: none
	End      string          `json:"end"`     // the party that ended the last one, and the phase
	Reason   string          `json:"reason"`  // of the last one
	Requests int             `json:"requests"`
	First    time.Time       `json:"first"`
	Last     time.Time       `json:"last"`
	Backends []string        `json:"backends"` // some of those that were tried last
	Samples  []FailureSample `json:"samples"`  // up to three with different paths, the latest first
	Common   []CommonInput   `json:"common"`   // what the script read of all of them, and of few others
}

// FailureSample is one failed request.
type FailureSample struct {
	ID     string    `json:"id"`
	At     time.Time `json:"at"` // end
	Method string    `json:"method"`
	Path   string    `json:"path"`
}

// CommonInput is an input of the script with the same value in several requests.
type CommonInput struct {
	What  string `json:"what"` // path, header x-tenant, cookie beta
	Value string `json:"value"`
}

// ChangeStatus describes a change of the sidecar's state.
type ChangeStatus struct {
	At      time.Time `json:"at"`
	Kind    string    `json:"kind"`              // backend, script, config, app or sidecar
	State   string    `json:"state"`             // ok, warn or bad
	Cluster string    `json:"cluster,omitempty"` // of a backend
	Text    string    `json:"text"`
}

func (a *api) failures(w http.ResponseWriter, _ *http.Request) {
	all, err := a.sidecar.Failures()
	if err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	for i := range all {
		all[i].Backends, all[i].Samples, all[i].Common = orEmpty(all[i].Backends), orEmpty(all[i].Samples), orEmpty(all[i].Common)
	}
	writeJSON(w, http.StatusOK, FailuresStatus{Failures: orEmpty(all), Window: FailureWindow, Overdue: orEmpty(a.sidecar.Overdue())})
}

// FailureWindow is the time for which failures are kept. It is that of the traffic history, so that
// all figures of the dashboard cover the same time.
const FailureWindow = Seconds(4 * time.Minute)
