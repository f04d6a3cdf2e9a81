package budget

import (
	"sync"
	"sync/atomic"
	"time"
)

// queue is the common queue, in which requests wait before they are read and routed.
type queue struct {
	// These count the waiting requests, and the bytes of the buffers that hold their input.
	waiting, input atomic.Int64

	// mu guards list, which begins with the oldest request.
	mu   sync.Mutex
	list []queued
}

// queued is a connection that has been waiting since a time.
type queued struct {
	conn  Conn
	since int64
	// admitted is closed on admission if a goroutine waits. If it is nil, admission starts one.
	admitted chan struct{}
}

// Start serves c in a new task, now or when there is memory.
func (b *Budget) Start(c Conn) {
	if b.Admits() {
		b.StartNow(c)
	} else {
		b.enqueue(queued{conn: c})
	}
}

// StartNow serves c in a new task, whatever the limit is.
func (b *Budget) StartNow(c Conn) {
	b.active.Add(1)
	b.host.Serve(c)
}

// Await is Start for a connection that already has a task. It blocks until that may run the handler, and
// the caller calls Done afterwards.
func (b *Budget) Await(c Conn) {
	if b.Admits() {
		b.active.Add(1)
		return
	}
	admitted := make(chan struct{})
	b.enqueue(queued{conn: c, admitted: admitted})
	<-admitted
}

// Done notes that a handler has returned, and admits others in its place.
func (b *Budget) Done() {
	b.active.Add(-1)
	b.admitBulkheads()
	if b.queue.waiting.Load() > 0 {
		b.admitQueued()
	}
}

// Admits reports whether a new request would start without waiting in the common queue.
func (b *Budget) Admits() bool {
	return b.limit.Load() == 0 || b.queue.waiting.Load() == 0 && b.hasRoomToRoute()
}

func (b *Budget) hasRoomToRoute() bool { return b.usage().admitsUnrouted(b.bulkheads.size.Load()) }

// Queued returns the number of requests in the common queue, and since when the oldest one waits.
func (b *Budget) Queued() (requests int, since time.Time) {
	q := &b.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.list) == 0 {
		return 0, time.Time{}
	}
	return len(q.list), time.Now().Add(time.Duration(q.list[0].since-b.alarm.Now()) * time.Millisecond)
}

// enqueue puts a connection at the end of the queue.
func (b *Budget) enqueue(w queued) {
	q := &b.queue
	w.since = b.alarm.Now()
	q.mu.Lock()
	q.list = append(q.list, w)
	q.waiting.Add(1)
	q.input.Add(b.host.LentInput(w.conn))
	q.mu.Unlock()
	b.sweepSoon(w.since)
	b.admitQueued() // the last running handler may have returned meanwhile
}

// admitQueued serves queued connections for as long as there is memory.
func (b *Budget) admitQueued() {
	q := &b.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.list) > 0 && b.hasRoomToRoute() {
		b.run(b.dequeue())
	}
}

// expireQueued serves the connections that have waited for too long, so that their handlers reject them.
func (b *Budget) expireQueued(now int64) {
	q := &b.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	for range maxRefusalsPerTick {
		if len(q.list) == 0 || now-q.list[0].since < b.maxWait.Load() {
			return
		}
		w := b.dequeue()
		b.host.Ticket(w.conn).TimedOut = true
		b.run(w)
	}
}

// dequeue removes the connection that has waited longest. The caller holds queue.mu.
func (b *Budget) dequeue() queued {
	q := &b.queue
	w := q.list[0]
	q.list[0] = queued{}
	if q.list = q.list[1:]; len(q.list) == 0 {
		q.list = nil
	}
	q.waiting.Add(-1)
	q.input.Add(-b.host.LentInput(w.conn))
	b.host.Ticket(w.conn).Waited = int32(b.alarm.Now() - w.since)
	return w
}

// run continues with a connection that was taken from the queue.
func (b *Budget) run(w queued) {
	if w.admitted == nil {
		b.StartNow(w.conn)
		return
	}
	b.active.Add(1)
	close(w.admitted)
}
