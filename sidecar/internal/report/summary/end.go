package summary

// Party identifies the side that ended a request early.
type Party uint8

// Values of Party.
const (
	Completed Party = iota // not ended early
	ByClient
	ByBackend
	ByProxy
)

// Phase is the progress of a request.
type Phase uint8

// The phases in their order.
const (
	Reading    Phase = iota // reading the request's head
	Routing                 // waiting for the router
	Connecting              // choosing a backend and connecting to it
	Waiting                 // for the head of the response
	Answering               // sending a response to the client
	Tunnelling              // after an upgrade or CONNECT, or on a TCP listener
	Phases                  // their number
)

// End returns By and Phase in one word, such as "backend/wait", or "done" if the request was
// completed.
func (r *Request) End() string {
	if r.By == Completed {
		return "done"
	}
	return ends[r.By][r.Phase]
}

//nolint:gochecknoglobals // immutable
var ends = [...][Phases]string{
	ByClient:  {"client/request", "client/route", "client/connect", "client/wait", "client/answer", "client/tunnel"},
	ByBackend: {"backend/request", "backend/route", "backend/connect", "backend/wait", "backend/answer", "backend/tunnel"},
	ByProxy:   {"proxy/request", "proxy/route", "proxy/connect", "proxy/wait", "proxy/answer", "proxy/tunnel"},
}
