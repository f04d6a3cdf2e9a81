package summary

// Origin describes where a request came from.
type Origin struct {
	Listener string // that accepted the connection
	Peer     string // service whose sidecar sent it; empty except on the service port
	FromApp  bool   // the listener is for the calls of the sidecar's own app
}
