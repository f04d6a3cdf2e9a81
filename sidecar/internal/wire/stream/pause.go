package stream

// The process may get no CPU for a while: its container is paused or throttled, or the machine is busy.
// What peers send meanwhile waits in the kernel, and has arrived in time. So the loop looks there before
// it judges a deadline or trusts an idle connection.

// catchUp postpones the sweeps after a pause. A wait reads its own connection once more before it times
// out, but other tasks may have to run first: the one that reads an HTTP/2 connection for its streams,
// or the other direction of a tunnel. It belongs to the goroutine that runs the loop.
type catchUp struct {
	until  int64 // on the loop's clock
	rounds int   // since the last sweep
}

// A sweep that is more than a Tick late is postponed by twice its delay, and by maxCatchUp milliseconds
// at most. Deadlines also have to work on a machine that stays overloaded, so that happens maxCatchUps
// times in a row at most.
const (
	maxCatchUp  = 200
	maxCatchUps = 4
)

// postpones reports whether a sweep that is so many milliseconds late has to wait for c.until.
func (c *catchUp) postpones(now, late int64) bool {
	switch {
	case now < c.until:
		return true
	case late <= tickMillis || c.rounds == maxCatchUps:
		c.rounds = 0
		return false
	}
	c.until = now + min(2*late, maxCatchUp)
	c.rounds++
	return true
}

// isCurrent reports whether the poller has delivered all events that are older than a Tick.
func (l *Loop) isCurrent() bool { return l.alarm.Now()-l.polledAt.Load() < tickMillis }

// HungUp asks the kernel whether the peer has closed or reset the connection, also behind unread input.
// Unlike Ended it needs no event. Any goroutine may call it, but only one at a time.
func (c *Conn) HungUp() bool { return c.transport.hungUp() }
