package budget

// These constants divide the memory limit, unless their comment names another whole.

// The shares.
const (
	// Slow requests with large bodies must not keep others waiting.
	bodiesDivisor = 4
	// Parsed bodies can be many times as large as their text, but last only until the decision.
	parsedDivisor = 2
	// ResendDivisor gives this part of the share of bodies to those that are kept only because an HTTP/2 backend
	// may refuse their stream. That holds for every large request to such a backend.
	ResendDivisor = 2
	// Subrequests wait for a service that may hang.
	subrequestsDivisor = 4
	// A cluster is quiet while it holds less than this part of that share. One alone cannot use up the excess.
	quietDivisor = 6
	// All quiet clusters together may exceed that share by this part.
	quietExcessDivisor = 4
	// SmallResponsesDivisor gives the part of that share which the waiting responses of a cluster leave to others.
	SmallResponsesDivisor = 4
	// Large responses to subrequests get this part for their text, and as much again for their parsed form.
	responsesDivisor = 4
	// CopiesDivisor applies to the disk, too.
	CopiesDivisor = 8
	// This part of each share is available whatever other requests hold. A stalled cluster can use up the
	// reserve, and a script still needs a subrequest or a body to route the requests of others.
	guaranteedDivisor = 4
)

// The bulkheads.
const (
	// The reserve lies above the limit, and serves the bulkheads that hold little.
	reserveDivisor = 8
	// The reserve is low when only this part of it is left.
	lowReserveDivisor = 2
	// The overdraft lies above the reserve. Beyond it, no request is routed.
	overdraftDivisor = 4
	// When requests exceed the limit by this part, new work is refused instead of queued.
	overcommitDivisor = 4
	// The requests that wait for a Bulkhead may take this part besides the limit. Those that wait for a Pacer
	// may take as much again.
	waitingDivisor = 2
	// A room counts as full when only about this part of it is left.
	marginDivisor = 8
)

// Connections, and their pace.
const (
	// Idle connections may reserve this part.
	idleDivisor = 2
	// Memory is plentiful while requests take at most this part of what idle connections leave. Above that it is
	// short: slow clients are paced, and transfers use small buffers.
	plentyDivisor = 2
	// The downloads of one slow client may take this part of the free memory.
	slowClientDivisor = 64
	// UploadWindowDivisor gives the part that a client may send ahead on a new HTTP/2 stream.
	UploadWindowDivisor = 512
	// Peers may be promised this part besides. That stays below Overcommitted even if they all send at once.
	promisedDivisor = 6
	// One peer gets this part of the promises that the others have left.
	onePeerDivisor = 3
)

// Memory that no client waits for.
const (
	// DeliveriesDivisor gives the part that data may always keep after its client has left.
	DeliveriesDivisor = 4
	// HeadroomDivisor gives the part that such deliveries free for the next requests when they are stuck.
	HeadroomDivisor = 8
	// A SpareShare has this part. In a container of 64 MiB, that holds two bodies of the default script.body with ease.
	spareDivisor = 4
	// CacheDivisor gives the part for compressed files.
	CacheDivisor = 8
)
