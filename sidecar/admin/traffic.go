package admin

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"
)

// TrafficStatus is the response to GET /traffic. New keys may be added; lists are never null.
type TrafficStatus struct {
	Clusters []ClusterTraffic `json:"clusters"` // in the order of the configuration
	Backends []BackendTraffic `json:"backends"` // backends with requests in the last four minutes
	Last     uint64           `json:"last"`     // number of the last second in all lists

	Unrouted []SecondStatus    `json:"unrouted"` // requests without a cluster, which the sidecar answers itself
	Attempts []BackendAttempts `json:"attempts"` // of backends with any in these seconds
}

// BackendAttempts contains the number of attempts to send requests to a backend, and how many of them
// failed because of the connection or a timeout, for each of the last seconds, oldest first.
type BackendAttempts struct {
	Cluster string      `json:"cluster"`
	Address string      `json:"address"`
	Seconds [][2]uint32 `json:"seconds"`
}

// ClusterTraffic contains the statistics of a cluster for each of the last seconds.
type ClusterTraffic struct {
	Cluster string         `json:"cluster"`
	Seconds []SecondStatus `json:"seconds"` // oldest first
}

// SecondStatus contains the statistics of a cluster for one second. Times are in milliseconds,
// from the first byte of the request to the end of the response; 0: there was no request.
type SecondStatus struct {
	Requests uint64  `json:"requests"`
	Failed   uint64  `json:"failed"` // responses with status 500 or higher, gRPC server errors and truncated responses
	P50      float64 `json:"p50_ms"`
	P95      float64 `json:"p95_ms"`
	P99      float64 `json:"p99_ms"`

	Unanswered uint64 `json:"unanswered,omitempty"` // requests without a response, mostly because the client gave up
	Limited    uint32 `json:"limited,omitempty"`    // refused because of a limit of the script
	Left       uint32 `json:"left,omitempty"`       // whose response the script replaced by another decision (on)
	Injected   uint32 `json:"injected,omitempty"`   // with a failure for a test
	Mirrored   uint32 `json:"mirrored,omitempty"`   // of which another cluster got a copy
	Replayed   uint32 `json:"replayed,omitempty"`   // answered by a cassette
}

// BackendTraffic contains response times of a backend in the last four minutes, as in [RecentStatus].
type BackendTraffic struct {
	Cluster  string  `json:"cluster"`
	Address  string  `json:"address"`
	Requests int     `json:"requests"` // number of measured requests
	P50      float64 `json:"p50_ms"`
	P99      float64 `json:"p99_ms"`
}

// Filter selects requests. An empty field matches all.
type Filter struct {
	Words   string // words that must all occur in the data of the request
	Cluster string
	Status  string // "5xx", "404", or "failed" for 5xx and no response
	Method  string
	Host    string    // pattern, see MatchHost
	Path    string    // pattern, see MatchPath
	ID      string    // of the request
	Since   time.Time // earliest start
}

// TapStatus is the data of each event of GET /tap.
type TapStatus struct {
	Requests []TappedRequest `json:"requests"` // oldest first
	Missed   int             `json:"missed"`   // further matching requests that did not fit
	Last     uint64          `json:"last"`     // serial number of the last request
	Off      bool            `json:"off"`      // recording is off: script.record is 0
}

// TappedRequest is a finished request.
type TappedRequest struct {
	Serial    uint64      `json:"serial"`                  // position in the order in which requests have ended
	At        time.Time   `json:"at"`                      // start time
	ID        string      `json:"id"`                      // request id, for `outrider explain`
	Method    string      `json:"method"`                  // HTTP method of the request
	Host      string      `json:"host,omitempty"`          // host and port of an outbound call
	Path      string      `json:"path"`                    // path that the client has asked for
	Cluster   string      `json:"cluster"`                 // empty: none was selected
	Backend   string      `json:"backend"`                 // backend of the last attempt; empty if there was none
	Status    int         `json:"status"`                  // sent to the client; 0: none
	GRPC      json.Number `json:"grpc_status,omitempty"`   // that the client of a gRPC call got
	End       string      `json:"end"`                     // the party that ended the request, and the phase
	Rule      string      `json:"rule"`                    // the script's name for the reason of its decision
	Outcome   string      `json:"outcome"`                 // outcome of the decision, unless it is the usual one
	Version   string      `json:"version"`                 // version of the script
	Took      float64     `json:"ms"`                      // duration of the whole request in milliseconds
	Attempts  int         `json:"attempts"`                // attempts to send it to a backend
	Override  string      `json:"override,omitempty"`      // override that has changed the decision
	Route     float64     `json:"route_ms,omitempty"`      // time that the script took; 0: not measured, like the following ones
	Connect   float64     `json:"connect_ms,omitempty"`    // from the decision to the connection that was used
	FirstByte float64     `json:"first_byte_ms,omitempty"` // from the start to the head of the response
	Reason    string      `json:"reason,omitempty"`        // explains the status

	FailedDespiteStatus bool `json:"failed_despite_status,omitempty"` // by a gRPC server error, or a response that the backend truncated
	Excused             bool `json:"excused,omitempty"`               // a gRPC call that was refused or cancelled, and does not count as failed
	TCP                 bool `json:"tcp,omitempty"`                   // a connection of a TCP listener, whose name is the path; it has no status
}

// Matches reports whether the filter selects a request.
func (f *Filter) Matches(t *TappedRequest) bool {
	if f.Cluster != "" && f.Cluster != t.Cluster || f.Status != "" && !t.hasStatus(f.Status) {
		return false
	}
	if f.Host != "" && !MatchHost(f.Host, t.Host) {
		return false
	}
	if f.Method != "" && f.Method != t.Method || f.Path != "" && !MatchPath(f.Path, t.Path) || f.ID != "" && f.ID != t.ID || t.At.Before(f.Since) {
		return false
	}
	if f.Words == "" {
		return true
	}
	said := strings.ToLower(strings.Join([]string{t.Method, t.Host, t.Path, t.Cluster, t.Backend, t.Rule, t.Outcome, t.Version, t.End, t.ID, t.Reason}, " "))
	for word := range strings.FieldsSeq(strings.ToLower(f.Words)) {
		if !strings.Contains(said, word) {
			return false
		}
	}
	return true
}

// hasStatus reports whether the request matches the status of a filter.
func (t *TappedRequest) hasStatus(want string) bool {
	if t.TCP {
		return want == "failed" && t.End != "done"
	}
	if want == "failed" && t.Excused {
		return false
	}
	return isStatus(want, t.Status) || want == "failed" && t.FailedDespiteStatus
}

// isStatus reports whether a status matches a pattern: "5xx" matches 500 to 599.
func isStatus(want string, status int) bool {
	if want == "failed" {
		return status == 0 || status >= http.StatusInternalServerError
	}
	digits := string([]byte{'0' + byte(status/100%10), '0' + byte(status/10%10), '0' + byte(status%10)})
	if len(want) != len(digits) {
		return false
	}
	for i := range want {
		if want[i] != 'x' && want[i] != digits[i] {
			return false
		}
	}
	return true
}

func (a *api) traffic(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, a.sidecar.Traffic(0))
}
