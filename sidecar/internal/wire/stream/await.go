package stream

import "time"

// hangUpCheck is the interval at which Await asks the kernel about a net.Conn. Such a connection shows its end
// only to a read, and the end may be behind more input than is read ahead.
const hangUpCheck = 250 * time.Millisecond

// Await waits until a or b, which may be nil, is closed, or the limit has passed. It returns ErrHalfClosed
// or ErrLost when c ends before that, and ErrStopped when the loop stops. It may read ahead, so no other
// goroutine may read from c.
func (c *Conn) Await(a, b <-chan struct{}, limit time.Duration) error {
	// The transports wake a connection. This one carries nothing, and only lends its token to the select.
	waiter := new(Virtual)
	waiter.transport, waiter.readToken = waiter, make(chan struct{}, 1)
	timer := time.NewTimer(limit)
	defer timer.Stop()
	var check <-chan time.Time
	if !c.transport.signalsClose() {
		check = time.Tick(hangUpCheck)
	}
	for {
		if check != nil && c.HungUp() {
			return c.end()
		}
		waiter.flags.Or(readWaits)
		c.transport.watchFor(&waiter.Conn)
		over := true
		select {
		case <-waiter.readToken:
			over = false
		case <-check:
			if over = false; waiter.flags.And(^readWaits)&readWaits == 0 {
				<-waiter.readToken
			}
		case <-a:
		case <-b:
		case <-timer.C:
		case <-c.loop.life.Done():
		}
		switch seen := c.transport.unwatch(); {
		case c.loop.ended.Load():
			return ErrStopped
		case seen != nil || over:
			return seen
		}
	}
}

// end returns the error for a connection that has ended.
func (c *Conn) end() error {
	if c.Lost() {
		return ErrLost
	}
	return ErrHalfClosed
}

// Await is Conn.Await without a connection to watch.
func (l *Loop) Await(a, b <-chan struct{}, limit time.Duration) error {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-a:
	case <-b:
	case <-timer.C:
	case <-l.life.Done():
		return ErrStopped
	}
	return nil
}
