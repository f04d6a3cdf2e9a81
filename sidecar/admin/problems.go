package admin

import (
	"fmt"
	"time"
)

// ProblemStatus describes requests to one cluster that fail or take far longer than usual, or
// backends of it that remain suspect, have lost their app or belong to several Helm releases, or a certificate that cannot be
// obtained. It can also be about the tests or the stored state of the script, or about visitors who are turned away
// at a limit, for lack of signing keys, or because a folder is gone.
// It contains no data from clients.
type ProblemStatus struct {
	Kind     string    `json:"kind"`     // waiting, memory, failing, slow, suspect, replica, shared, certificate, script, refused, token or folder
	State    string    `json:"state"`    // bad or warn
	Cluster  string    `json:"cluster"`  // empty: none was selected
	Since    time.Time `json:"since"`    // start of the oldest wait, the first failure in the last four minutes, the first slow response, or the start of any other trouble
	Requests int       `json:"requests"` // number of affected requests
	Backends []string  `json:"backends"` // names of up to three backends that cause it; empty if none stands out
	Text     string    `json:"text"`     // what has been happening since then, as a clause
	Details  []string  `json:"details"`  // further sentences

	Over bool `json:"over,omitempty"` // the failures have stopped; such problems are listed last
}

// The kinds of problems.
const (
	ProblemWaiting = "waiting"
	ProblemMemory  = "memory"
	ProblemFailing = "failing"
	ProblemSlow    = "slow"
	ProblemSuspect = "suspect"
	ProblemShared  = "shared"

	ProblemCertificate = "certificate"
	ProblemScript      = "script"
)

// InjectedWait counts requests that are held on purpose, by a hang or a long delay for a test.
type InjectedWait struct {
	Cluster  string `json:"cluster"`  // empty: none was selected
	Cause    string `json:"cause"`    // "override 3: hang"
	Requests int    `json:"requests"` // number of requests that are held now
}

// RecentStatus contains the statistics of a cluster or a backend for the last four minutes. The
// percentiles are exact to 9%, and leave out tunnels, event streams and health checks.
type RecentStatus struct {
	Requests uint64  `json:"requests"` // finished requests of a cluster, or finished attempts on a backend
	Failed   uint64  `json:"failed"`   // of these, those with a server error (HTTP or gRPC), or without a complete response
	P50      float64 `json:"p50_ms"`   // median time to the end of the response; 0 if none was measured
	P99      float64 `json:"p99_ms"`   // 99th percentile of that time
}

// WaitingRequest is a request that has waited far longer than usual.
type WaitingRequest struct {
	ID      string    `json:"id"`
	Since   time.Time `json:"since"`
	Method  string    `json:"method"`
	Path    string    `json:"path"`
	Cluster string    `json:"cluster"`
}

// FormatMillis formats a response time as the dashboard does: "0.25 ms", "39 ms", "3.55 s"; "-" for 0.
func FormatMillis(ms float64) string {
	switch {
	case ms == 0:
		return "-"
	case ms < 1:
		return fmt.Sprintf("%.2f ms", ms)
	case ms < 10:
		return fmt.Sprintf("%.1f ms", ms)
	case ms < 1000:
		return fmt.Sprintf("%.0f ms", ms)
	case ms < 10_000:
		return fmt.Sprintf("%.2f s", ms/1000)
	}
	return fmt.Sprintf("%.1f s", ms/1000)
}
