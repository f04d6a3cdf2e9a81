package stream

import (
	"time"

	"outrider/sidecar/internal/budget"
)

// The names in this file only forward to package budget. They stay because they are released.

// LimitMemory limits the memory that requests take together to about this many bytes. A connection that
// has waited for longer than wait is served with AdmissionTimedOut set.
//
// Deprecated: the memory budget is internal. Set proxy.Limits.Memory.
func (l *Loop) LimitMemory(bytes int64, wait time.Duration) { l.budget.SetLimit(bytes, wait) }

// Waiting returns the number of requests that wait for memory.
//
// Deprecated: the memory budget is internal.
func (l *Loop) Waiting() int { return l.budget.Waiting() }

// Queued returns how many of the waiting requests have no party yet, and since when the oldest one waits.
//
// Deprecated: the memory budget is internal. Use proxy.Server.WaitingForMemory.
func (l *Loop) Queued() (requests int, since time.Time) { return l.budget.Queued() }

// ContendedMemory returns the bytes that running requests take; 0 unless another one lacks memory.
//
// Deprecated: the memory budget is internal.
func (l *Loop) ContendedMemory() int64 { return l.budget.Contended() }

// MemoryDemand returns ContendedMemory plus the bytes that waiting requests need. urgent is always 0.
//
// Deprecated: the memory budget is internal.
func (l *Loop) MemoryDemand() (total, urgent int64) {
	return l.ContendedMemory() + int64(l.Waiting())*budget.UsualCost, 0
}

// Reserve takes bytes from the memory limit or its reserve, until Release. It reports false if they do not fit.
//
// Deprecated: the memory budget is internal.
func (l *Loop) Reserve(bytes int64) bool { return l.budget.Reserve(bytes) }

// Charge is Reserve for bytes that may exceed the limit and its reserve.
//
// Deprecated: the memory budget is internal.
func (l *Loop) Charge(bytes int64) { l.budget.Charge(bytes) }

// Release gives back what Reserve or Charge took.
//
// Deprecated: the memory budget is internal.
func (l *Loop) Release(bytes int64) { l.budget.Release(bytes) }

// ReserveIdle is Reserve for the memory of an idle connection, until ReleaseIdle.
//
// Deprecated: the memory budget is internal.
func (l *Loop) ReserveIdle(bytes int64) bool { return l.budget.ReserveIdle(bytes) }

// ReleaseIdle gives back what ReserveIdle took.
//
// Deprecated: the memory budget is internal.
func (l *Loop) ReleaseIdle(bytes int64) { l.budget.ReleaseIdle(bytes) }

// Promise allows a peer to send up to this many more bytes ahead, until Withdraw, and returns how many.
//
// Deprecated: the memory budget is internal.
func (l *Loop) Promise(held, bytes int64) int64 { return l.budget.Promise(held, bytes) }

// Withdraw ends a promise.
//
// Deprecated: the memory budget is internal.
func (l *Loop) Withdraw(bytes int64) { l.budget.Withdraw(bytes) }

// Overcommitted reports whether requests take so much memory that work has to be refused.
//
// Deprecated: the memory budget is internal.
func (l *Loop) Overcommitted() bool { return l.budget.Overcommitted() }

// ReserveIsLow reports whether other requests take the whole memory limit, and half of its reserve.
//
// Deprecated: the memory budget is internal.
func (l *Loop) ReserveIsLow() bool { return l.budget.ReserveIsLow() }

// MemoryIsShort reports whether requests take over half of the memory that idle connections leave them.
//
// Deprecated: the memory budget is internal.
func (l *Loop) MemoryIsShort() bool { return l.budget.IsShort() }

// NoteOutOfMemory records that work was refused for lack of memory.
//
// Deprecated: the memory budget is internal.
func (l *Loop) NoteOutOfMemory() { l.budget.NoteOutOfMemory() }

// Party is a bulkhead for requests that stall together, such as those of one cluster. The zero value is
// ready for use with one Loop.
//
// Deprecated: the memory budget is internal.
type Party budget.Bulkhead

// Waiter is a request that waits for its party.
//
// Deprecated: the memory budget is internal.
type Waiter struct {
	Conn          *Conn       // Conn is the client's connection.
	Size          int64       // The request holds this many bytes besides the input of Conn.
	Deposit       int64       // Deposit is reserved when the request continues, as with Join.
	Refusable     bool        // No data is lost unnoticed if the request is refused before its time is up.
	Grows         bool        // Its body keeps arriving in memory while it waits.
	HasBystanders bool        // Other parties are in use, whose requests it could delay.
	Resume        func() Next // Resume continues the request in a new task, in place of Handler.Serve.
}

// Join adds the request of the calling handler to p, until Leave, and reserves deposit bytes. It reports
// false if the request has to Wait.
//
// Deprecated: the memory budget is internal.
func (p *Party) Join(l *Loop, deposit int64) bool {
	return (*budget.Bulkhead)(p).Join(l.Budget(), deposit)
}

// Wait takes over a request that could not Join, whose handler has to return Done.
//
// Deprecated: the memory budget is internal.
func (p *Party) Wait(w Waiter) {
	(*budget.Bulkhead)(p).Wait(w.Conn.loop.Budget(), budget.Waiter{
		Conn: w.Conn, Size: w.Size, Deposit: w.Deposit, Refusable: w.Refusable, Grows: w.Grows, HasBystanders: w.HasBystanders,
		Resume: func() bool { return w.Resume() != Done },
	})
}

// Leave ends a request of p.
//
// Deprecated: the memory budget is internal.
func (p *Party) Leave(l *Loop) { (*budget.Bulkhead)(p).Leave(l.Budget()) }

// Waiting returns the number of requests that wait for memory, and since when some do.
//
// Deprecated: the memory budget is internal. Use cluster.Cluster.WaitingForMemory.
func (p *Party) Waiting() (requests int, since time.Time) { return (*budget.Bulkhead)(p).Waiting() }

// Pacer limits the downloads that run at a time on one multiplexed connection.
//
// Deprecated: the memory budget is internal.
type Pacer budget.Pacer

// Download is a request that waits for its Pacer.
//
// Deprecated: the memory budget is internal.
type Download struct {
	Conn      *Conn  // Conn is the request's stream, which has been opened and not started.
	Size      int64  // The request holds this many bytes besides the input of Conn.
	Important bool   // It may pass the requests that have arrived together with it.
	Refuse    func() // Refuse is called in a new task if the request will never start, and has to close Conn.
}

// NewPacer returns the pacer of a connection. stalled returns the number of responses that wait for its
// socket, and must not block.
//
// Deprecated: the memory budget is internal.
func (l *Loop) NewPacer(stalled func() int) *Pacer { return (*Pacer)(l.budget.NewPacer(stalled)) }

// ExpectReadAhead tells all pacers that a download may hold so many more bytes.
//
// Deprecated: the memory budget is internal.
func (l *Loop) ExpectReadAhead(bytes int64) { l.budget.ExpectReadAhead(bytes) }

// Join counts the request on c until Leave. It reports false if the request has to Wait.
//
// Deprecated: the memory budget is internal.
func (p *Pacer) Join(c *Conn) bool { return (*budget.Pacer)(p).Join(c) }

// Wait takes over a request that could not Join, and starts it in its turn.
//
// Deprecated: the memory budget is internal.
func (p *Pacer) Wait(d Download) {
	(*budget.Pacer)(p).Wait(budget.Download{Conn: d.Conn, Size: d.Size, Important: d.Important, Refuse: d.Refuse})
}

// BeginDownload notes that the request on c has got a response that may fill the link.
//
// Deprecated: the memory budget is internal.
func (p *Pacer) BeginDownload(c *Conn) { (*budget.Pacer)(p).BeginDownload(c) }

// Leave ends the request on c.
//
// Deprecated: the memory budget is internal.
func (p *Pacer) Leave(c *Conn) { (*budget.Pacer)(p).Leave(c) }
