package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// ExplainRequest is the body of POST /explain: a hypothetical request.
type ExplainRequest struct {
	Method  string      `json:"method"`
	URL     string      `json:"url"` // a path, or absolute
	Headers [][2]string `json:"headers"`
	IP      string      `json:"ip"` // IP address of the client; empty: 127.0.0.1
	Body    string      `json:"body,omitempty"`
	// Replies holds the responses of clusters to ctx.ask, by name: a status, or
	// {"status":200,"headers":{},"json":{}} as text. Nothing is sent. Default: 200, or 503 if the cluster is down.
	Replies  map[string]string `json:"replies,omitempty"`
	Listener string            `json:"listener"`       // empty: the first listener without a fixed cluster
	Peer     string            `json:"peer,omitempty"` // the calling service; implies the listener "service"
}

// An Explanation describes a decision, its reasons and its effect. It is the response to GET and
// POST /explain. New keys may be added, existing ones do not change.
type Explanation struct {
	Request  string          `json:"request"`            // method and URL, as far as they are known
	Asked    string          `json:"asked"`              // source of the decision: the files, the running sidecar, or its records
	ID       string          `json:"id"`                 // id of a recorded request
	At       time.Time       `json:"at,omitzero"`        // time of a recorded request
	Script   string          `json:"script,omitempty"`   // file of the script that decides
	Version  string          `json:"version,omitempty"`  // version of the script
	Outcome  string          `json:"outcome"`            // ok, fallback, default, exception ..., as in the metrics
	Cluster  string          `json:"cluster,omitempty"`  // cluster that was selected
	Rule     string          `json:"rule,omitempty"`     // the script's name for the reason of its decision
	On       string          `json:"on,omitempty"`       // other decisions, by the response: "429: two, error: respond 503"
	Override string          `json:"override,omitempty"` // temporary decision that changes or changed this one: "override 3, 1 of 2 left"
	Place    string          `json:"place,omitempty"`    // position of the return statement: file:line:column
	Respond  *ScriptResponse `json:"respond,omitempty"`  // response that the sidecar gives instead of forwarding
	Forward  *Forward        `json:"forward,omitempty"`  // changes to the request and the response
	Other    [][2]string     `json:"other,omitempty"`    // further parts of the decision, as names and values: ["on.429.path", "/v2"]
	Error    string          `json:"error,omitempty"`    // why the script failed
	Console  []string        `json:"console,omitempty"`  // lines that the script has logged
	Read     []ReadValue     `json:"read,omitempty"`     // request data that the script read; credentials are hashed
	Saw      []ClusterView   `json:"saw,omitempty"`      // clusters whose state the script read
	Then     string          `json:"then"`               // effect on the request, as a sentence
	Exchange *Exchange       `json:"exchange,omitempty"` // what happened to a recorded request after the decision

	Listener       string   `json:"listener,omitempty"`        // the listener that would receive the request
	OtherListeners []string `json:"other_listeners,omitempty"` // the remaining listeners, if the question named none

	Took     time.Duration `json:"took_ns,omitempty"`     // duration of the first call in a new runtime; later calls are faster
	Deadline time.Duration `json:"deadline_ns,omitempty"` // time limit for a call (script.timeout)
	Backends []Candidate   `json:"backends,omitempty"`    // backends of the selected cluster

	Further []Explanation `json:"further,omitempty"` // the other requests with this id, oldest first, with the same keys; the top level is the one that ended last
	Omitted int           `json:"omitted,omitempty"` // older requests with this id beyond the 100 that are explained

	Trail
}

// A ReadValue is a part of the request that the script read.
type ReadValue struct {
	What   string `json:"what"`             // expression that was read, such as req.path or req.headers['x-beta']
	Value  string `json:"value"`            // value that the script got
	Absent bool   `json:"absent,omitempty"` // the request does not contain it
	Hidden bool   `json:"hidden,omitempty"` // the value is a hash, or contains one
}

// A ClusterView is the state of a cluster that the script read.
type ClusterView struct {
	Cluster string `json:"cluster"`           // name that the script looked up in ctx.clusters
	Healthy int    `json:"healthy"`           // number of usable backends at that time
	Total   int    `json:"total"`             // number of all backends at that time
	Missing bool   `json:"missing,omitempty"` // there is no such cluster
	Load    string `json:"load,omitempty"`    // "2% errors, latency 0.12s, 3 in progress"; empty: not read
}

// A Forward lists the changes that a decision makes to a request and its response.
type Forward struct {
	RequestHeaders  []Edit `json:"requestHeaders,omitempty"`  // headers that are set or removed in the request
	ResponseHeaders []Edit `json:"responseHeaders,omitempty"` // headers that are set or removed in the response
	Path            string `json:"path,omitempty"`            // empty: unchanged
	HashKey         string `json:"hashKey,omitempty"`         // key that ties the request to one backend
	Backend         string `json:"backend,omitempty"`         // selected by the hash key; empty: unknown until names are resolved
	Timeout         string `json:"timeout,omitempty"`         // empty: that of the cluster
	Fault           string `json:"fault,omitempty"`           // caused for a test: "delay 2s"; empty: none
	Limit           string `json:"limit,omitempty"`           // "10/s, key \"ann\""; empty: none
	Mirror          string `json:"mirror,omitempty"`          // cluster that gets a copy of the request; empty: none
}

// An Edit sets a header field to the given values, or removes it.
type Edit struct {
	Name   string   `json:"name"`   // name of the header
	Values []string `json:"values"` // null: remove the field
}

// A ScriptResponse is a response that the script returns instead of forwarding the request.
type ScriptResponse struct {
	Status  int         `json:"status"`            // HTTP status of that response
	Headers [][2]string `json:"headers,omitempty"` // names and values, in the order of the script
	Body    string      `json:"body,omitempty"`    // body of that response
}

// A Candidate is a backend of the selected cluster. Fields that only a running sidecar knows are
// empty in an offline explanation.
type Candidate struct {
	Address  string `json:"address"`             // as configured
	Resolved string `json:"resolved,omitempty"`  // IP address and port, if Address contains a name; empty offline
	Weight   int    `json:"weight"`              // its share of the requests, relative to the other weights
	Usable   bool   `json:"usable"`              // it is not down
	State    string `json:"state,omitempty"`     // up, suspect, down, trial, draining or pending
	Skip     string `json:"skip,omitempty"`      // reason for skipping it; empty: in rotation
	Why      string `json:"why,omitempty"`       // reason for the state, with its source and age
	InFlight int64  `json:"in_flight,omitempty"` // requests in progress at this backend
}

// An Exchange describes the outcome of a recorded request.
type Exchange struct {
	Serial    uint64    `json:"serial"`                  // serial number of the request, as in `outrider requests`
	Status    int       `json:"status"`                  // sent to the client; 0: none
	Backend   string    `json:"backend,omitempty"`       // backend of the last attempt
	End       string    `json:"end"`                     // the party that ended the request, and the phase
	Detail    string    `json:"detail,omitempty"`        // description of what went wrong, as in the access log
	Trace     string    `json:"trace,omitempty"`         // trace id
	Mirror    string    `json:"mirror,omitempty"`        // what became of the copy: "next: responded 500, not 200"; empty: unknown, or there was none
	Took      float64   `json:"ms"`                      // duration of the whole request in milliseconds; 0: not measured
	Route     float64   `json:"route_ms,omitempty"`      // time that the script took
	Connect   float64   `json:"connect_ms,omitempty"`    // time to connect, including failed attempts
	FirstByte float64   `json:"first_byte_ms,omitempty"` // time from the start of the request to the head of the response
	Attempts  []Attempt `json:"attempts,omitempty"`      // in order; the last one without a failure returned the response
	TCP       bool      `json:"tcp,omitempty"`           // a connection of a TCP listener, which has no status
}

// An Attempt is one attempt to send the request to a backend.
type Attempt struct {
	Backend  string  `json:"backend"`            // backend that was tried, as configured
	Resolved string  `json:"resolved,omitempty"` // IP address and port, if Backend contains a name
	Failure  string  `json:"failure,omitempty"`  // empty: this attempt succeeded
	After    float64 `json:"after_ms"`           // from the start of the request to the end of this attempt
}

func (a *api) explain(w http.ResponseWriter, r *http.Request) {
	var q ExplainRequest
	if refused := readJSON(w, r, &q); refused != nil {
		refused.write(w)
		return
	}
	e, err := a.sidecar.Explain(q)
	if err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	writeJSON(w, http.StatusOK, e)
}

func (a *api) explainRecorded(w http.ResponseWriter, r *http.Request) {
	id := r.URL.Query().Get("id")
	if id == "" {
		newError(http.StatusBadRequest, "the request id is missing: use GET /explain?id=X-REQUEST-ID, or POST a hypothetical request").write(w)
		return
	}
	e, err := a.explainEverywhere(r.Context(), id)
	if err != nil {
		newError(http.StatusNotFound, "%v", err).write(w)
		return
	}
	writeJSON(w, http.StatusOK, e)
}

// explainEverywhere adds the hops at all sidecars to the record of this one. It fails if none has the id.
func (a *api) explainEverywhere(ctx context.Context, id string) (*Explanation, error) {
	e, err := a.sidecar.ExplainRecorded(id)
	trail := a.sidecar.Hops(ctx, id)
	switch {
	case err != nil && len(trail.Hops) == 0:
		return nil, fmt.Errorf("%w%s", err, namesOfUnanswered(trail.Unanswered))
	case err != nil:
		e = &Explanation{ID: id, Asked: "the records of all sidecars", Then: "this sidecar has no details of a request with this id"}
	}
	e.Trail = trail
	return e, nil
}

// namesOfUnanswered returns the end of an error message. It quotes the text of peers, which a terminal may get.
func namesOfUnanswered(peers []UnansweredPeer) string {
	var names []string
	for _, p := range peers {
		names = append(names, fmt.Sprintf("%q at %s", p.Replica, p.Address))
	}
	if names == nil {
		return ""
	}
	return "; no answer from " + strings.Join(names, ", ")
}
