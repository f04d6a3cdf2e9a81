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

	// Status returns a snapshot that the caller owns. It does not block.
	Status() Status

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

	// Drain moves clients and peers away from this sidecar's app; Undrain ends that.
	Drain() error
	Undrain() error

	// Reload activates the current files, including a script that was rolled back. An error says what was refused.
	// It returns soon after ctx is done; concurrent calls run one after another.
	Reload(ctx context.Context) error

	// Rollback activates an earlier version of the script, and blocks the code of the current one
	// until it changes or Reload is called. Without a version it selects the previous one.
	Rollback(version string) error

	// WriteDecisions writes the recorded decisions of the script as JSON lines, oldest first: all
	// of them, or that of the request with the given id. It fails if there are none.
	WriteDecisions(to io.Writer, id string) error
}

// A ForceReloader is a [Sidecar] that can reload although script and configuration do not agree.
type ForceReloader interface {
	ForceReload(ctx context.Context) error
}

// A Refresher is a [Sidecar] that can reload as it does when its files change: a script that was rolled
// back stays inactive, and a staggered one waits for its turn. Waiting is not an error.
type Refresher interface {
	RefreshFiles(ctx context.Context) error
}
