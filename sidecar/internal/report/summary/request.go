// Package summary describes a request to everything that reports on requests: metrics, the access
// log, spans, the recent requests of `explain` and the dashboard, and the debug log.
package summary

import "time"

// Request describes a finished request. The proxy fills it in while the request runs, and reuses
// it: its slices are valid only during the call that receives it.
type Request struct {
	Head
	Origin

	Destination string // host:port of an outbound call; empty for other requests

	Course

	Start time.Time // of the request; Times count from it
	Times
}

// Course describes the way of a request, from its decision to its end.
type Course struct {
	Cluster string // empty: none was selected
	Rule    string // part of the router that decided; may be empty
	Version string // version of the router; empty: the built-in rule
	Outcome string // of the decision, if it says more than the cluster

	Override string // what has changed the decision for a test: "override 3, 1 of 2 left"; usually empty

	Backend  Backend  // that responded, or was tried last; zero if there was none
	Cassette string   // HAR file that answered in place of a backend; empty if none did
	Folder   string   // directory that did so; empty if none did
	Attempts int      // attempts to send the request to a backend
	Failed   []Failed // failed attempts in their order

	Status    int    // sent to the client; 0: none
	GRPC      string // status of a gRPC call that the client got, such as "14"; empty: none
	Err       error  // why no backend responded, or why the response is truncated; else nil
	ErrorType string // type of Err (RFC 9209, 2.3)
	Note      string // what else explains the status; may be empty
	Effects   Effects
	Left      string // cluster whose response the router replaced by another decision; usually empty
	Excused   bool   // a gRPC call has not failed, whatever its status: it stands for a 4xx of the sidecar, or the client has withdrawn the call
	Answered  bool   // the client got a complete response about Err
	Stream    bool   // the response is a tunnel or an event stream, so Total is not a response time
	TCP       bool   // it is a connection of a TCP listener: Method is TCP, Path the listener's name, and Status 0

	By    Party // side that ended the request early
	Phase Phase // in which it ended

	// Received and Sent count the bytes of heads and bodies that were consumed from the client and
	// written to it.
	Received, Sent int64
}

// HasLatency reports whether Total counts as a latency. A stream lasts as long as its parties want, and
// a health check says little about the requests of users.
func (r *Request) HasLatency() bool { return !r.Stream && !r.HealthCheck }

// Head describes what the client sent, and its connection.
type Head struct {
	Client   string // address that the connection comes from, which may be a proxy's
	IP       string // of the client behind trusted proxies; only found for the access log, and empty means Client
	Scheme   string // of the connection: "http" or "https"
	Protocol string // of the client, such as "HTTP/1.1"

	Method   []byte // empty: no valid head was received
	Host     []byte // with the port if the client sent one
	Path     []byte // as received, except for the secrets of cassettes
	Query    []byte // after the '?', which was present if HasQuery
	HasQuery bool

	SecretPath string // the path as received if Path hides a part of it; it is compared, and never shown

	ID      []byte // request id
	TraceID []byte // of the request's span, or as received; may be empty

	UID         uint64 // distinguishes requests with the same id; 0 without a valid head
	HealthCheck bool   // it is probably a health check
}

// Times are the durations of a request and of its steps. Those of steps that were not reached or
// not measured are 0.
type Times struct {
	Total     time.Duration // from the first byte of the request to the end
	Routed    time.Duration // from the first byte of the request to the call of the router
	Route     time.Duration // time that the router took
	Connect   time.Duration // from the decision to the connection that was used, including failed attempts
	FirstByte time.Duration // from the first byte of the request to the final response's head
}

// Backend identifies a backend.
type Backend struct {
	Name    string // as configured: "app-a:8080"
	Address string // IP address and port, or "unix:" and a path; empty for a host that is resolved for each connection
}

// String returns the name, followed by the address if that differs.
func (b Backend) String() string {
	if b.Name == b.Address || b.Address == "" {
		return b.Name
	}
	return b.Name + " (" + b.Address + ")"
}

// Attempt describes an attempt to send a request to a backend.
type Attempt struct {
	Cluster string
	Backend Backend
	Scheme  string // "http" or "https"
	Target  string // path and query of the request to the backend
	Earlier int    // number of earlier attempts
}

// Failed describes a failed attempt.
type Failed struct {
	Backend Backend
	Err     error
	After   time.Duration // from the first byte of the request; 0 if not measured
}
