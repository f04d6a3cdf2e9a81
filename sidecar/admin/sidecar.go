package admin

import (
	"context"
	"io"
)

// Sidecar provides the state and the operations of the running sidecar. All methods can be called
// concurrently. The texts of their errors are shown to the caller of the API.
type Sidecar interface {
	Overrider
	Recorder
	Historian

	// Ready returns nil if the sidecar is ready for requests, else the reason for the log of the
	// probe. It does not block.
	Ready() error

	// StatusFor returns a snapshot that the caller owns. It does not block.
	StatusFor(Reader) Status

	// Peers and Health return snapshots that the caller owns. They do not block.
	Peers() PeersStatus
	Health() HealthStatus

	// Traffic returns the statistics of each cluster per second, for the seconds after the given
	// one. It does not block.
	Traffic(after uint64) TrafficStatus

	// Tap returns the recorded requests with a higher serial number that match the filter. It
	// does not block.
	Tap(after uint64, f *Filter) TapStatus

	// Settings returns the active configuration without secrets. It does not block.
	Settings() []Setting

	// ScriptText returns the routing script and the content of its main file, or an empty text
	// without a script.
	ScriptText() (ScriptText, error)

	// TryScript returns the effect that a draft would have, without changing anything. It fails
	// if there is no script to compare with.
	TryScript(Draft) (DraftReport, error)

	// SaveScript writes a valid draft to the script file and activates it. After an error the
	// active version stays in use.
	SaveScript(Draft) error

	// Explain returns what would happen to a hypothetical request, and why. It sends nothing. It
	// fails for an invalid request.
	Explain(ExplainRequest) (*Explanation, error)

	// ExplainRecorded returns what happened to the requests with the given id. It fails if there
	// is no record of any.
	ExplainRecorded(id string) (*Explanation, error)

	// Hops returns the hops of a request id, trace id or traceparent. It asks peers, which takes at
	// most a few seconds. It returns the zero value for a sidecar that belongs to no service.
	Hops(ctx context.Context, id string) Trail

	// Drain moves clients and peers away from this sidecar's app; Undrain ends that.
	Drain() error
	Undrain() error

	// Reload activates the current files. An error says what was refused; files that wait for their turn
	// are no error. It returns soon after ctx is done; concurrent calls run one after another.
	Reload(ctx context.Context, mode ReloadMode) error

	// Rollback activates an earlier version of the script, and blocks the code of the current one
	// until it changes or an operator reloads it. Without a version it selects the previous one.
	Rollback(version string) error

	// WriteDecisions writes the recorded decisions of the script as JSON lines, oldest first: all
	// of them, or that of the request with the given id. It fails if there are none.
	WriteDecisions(to io.Writer, id string) error
}

// ReloadMode says which objections a reload overrules.
type ReloadMode uint8

const (
	// Manual is for an operator who asks for the reload. It also activates a script that was rolled back, and
	// does not wait for the sidecar's turn.
	Manual ReloadMode = iota
	// Forced is Manual even if script and configuration do not agree.
	Forced
	// Automatic reloads as after a change of the files: a script that was rolled back stays inactive, and a
	// staggered one waits for its turn.
	Automatic
)
