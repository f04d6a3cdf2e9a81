package summary

import "time"

// Wait describes a request that has waited for a second or more, and is still waiting. Ordinary
// requests never have one.
type Wait struct {
	Origin

	UID              uint64 // see Head
	ID, Method, Path string // the path without the secrets of cassettes
	TraceID          string // may be empty

	Cluster string    // empty: none was selected
	Backend Backend   // that has the whole request; zero if the request waits for a usable backend, or is held for a test
	Start   time.Time // of the request
	Since   time.Time // start of the wait

	// Injected names the failure for a test that causes the wait: "override 3: hang"; usually empty.
	Injected string
	// OpenEnded reports that the client may expect no response before the first event: it asks for an
	// event stream, or makes a gRPC call without a deadline.
	OpenEnded bool
}
