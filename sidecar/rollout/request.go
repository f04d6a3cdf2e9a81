package rollout

import "outrider/scripting"

// A Request is the request of a client, on which several versions may decide in turn.
type Request interface {
	scripting.LiveRequest

	// InTime reports whether the request is still valid, although it may be taken away after [Versions.Limit].
	// After true, it stays valid.
	InTime() bool
	// Pin keeps a value from Route for Overdue, which may come after a rollback. Pinned returns it, or nil.
	Pin(any)
	Pinned() any

	// EarlyBody returns the whole body if a version has read it, or there is none. Otherwise it returns nil.
	EarlyBody() []byte
	// Answered returns the answers that versions have got by ctx.ask.
	Answered() []scripting.Answered
	// ReleaseParsed returns the memory that a version has reserved for parsing.
	ReleaseParsed()
}
