package budget

// Host is the event loop that runs the requests of a Budget. The budget calls it from any goroutine, also
// while it holds a lock, so no method may block or call the budget.
type Host interface {
	// Go runs f in a new task.
	Go(f func())
	// NextTick returns the first time after the given one at which the loop may sweep.
	NextTick(after int64) int64

	// Serve runs the handler of c in a new task, which calls Budget.Done at its end.
	Serve(c Conn)
	// Ticket returns the record of the present request on c.
	Ticket(c Conn) *Ticket
	// LentInput returns the size of the lent buffer that holds the input of c; 0 if there is none.
	LentInput(c Conn) int64
	// CompactInput moves short input out of its lent buffer, for a long wait. It returns the number of
	// bytes that the input then takes outside the limit.
	CompactInput(c Conn) int64

	// ServeNext continues with c after a request that a Bulkhead has resumed. It is the exception to the
	// rule above: the request's own task calls it, without a lock.
	ServeNext(c Conn)
}

// Conn is the connection of a request, or its stream of a multiplexed one.
type Conn interface {
	// Lost reports whether the client has given up the request.
	Lost() bool
}

// Ticket is the budget's record of one request.
type Ticket struct {
	// Waited is its time in the common queue, in milliseconds.
	Waited int32
	// TimedOut says that it gets no memory, so its handler has to reject it.
	TimedOut bool

	// The lock of the request's Pacer guards these. downloading is set from BeginDownload until Leave. period
	// is that in which its read-ahead was counted, or 0.
	downloading bool
	period      int32
}
