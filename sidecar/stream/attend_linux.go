//go:build !portable

package stream

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// attendance decides which goroutine waits for events. There is at most one at a time, the
// attendant. It delivers the events of all connections.
//
// To wake another goroutine costs more than a simple request, because the Go runtime then also
// wakes a thread for it, if a core is idle. So if a request arrives while nothing else goes on,
// the attendant serves it itself. Such a request is called alone. Nobody attends while it
// computes; when it waits for its backend, its goroutine attends again. One goroutine is then
// enough for request after request, with no switch to another one.
//
// A request that is alone must not keep other connections waiting. Before it computes for long,
// or waits for anything else than its backend, a goroutine of run takes its place (Loop.Cover).
// In case a Cover is missing, the loop's ticks notice that nobody attends.
//
// With a single processor, no thread has to be woken, but each change of the attendant costs a system
// call. So requests are served alone there only while direct waits are possible (see wait).
type attendance struct {
	parallel atomic.Bool          // there are several processors; looked at in each tick, since the runtime follows a changed limit
	taken    atomic.Bool          // there is an attendant, or one is about to attend
	waiting  atomic.Int32         // goroutines that wait for an event and do not attend
	alone    atomic.Pointer[Conn] // the connection that is served alone

	relief chan struct{} // passes the task of the attendant on to a goroutine of run
	over   chan struct{} // closed by close

	// resting is the connection whose goroutine waits for events at this moment; bell wakes it.
	resting atomic.Pointer[signals]
	bell    int // an eventfd

	// Only the attendant uses these:
	own    *signals // it attends until this one is woken; nil in run
	source *Conn    // that carries own, or is the same
	next   *Conn    // that the attendant serves itself
	calm   int      // requests in succession that came while nothing else went on, up to longStreak

	releases   atomic.Uint32 // how often an attendant has left without a successor
	unattended uint32        // releases+1 at the last tick, if there was no attendant; used by ticks only
	since      int64         // when a tick first saw that, on the loop's clock
	quietFrom  atomic.Int64  // on the loop's clock; before it nothing is served alone
}

// distrust is the time for which nothing is served alone after a connection was, and kept others
// waiting.
const distrust = 10 * time.Second

// run delivers events until close. Two goroutines run it, so that one is left when the other
// serves a connection.
func (p *poller) run() {
	for p.attends() {
		if p.await() != nil {
			return // closed
		}
		c := p.next
		p.next = nil
		p.serveAlone(c)
	}
}

// attends waits until the caller has to attend. It returns false after close.
func (p *poller) attends() bool {
	if p.taken.CompareAndSwap(false, true) {
		return true
	}
	select {
	case <-p.relief:
		return true
	case <-p.over:
		return false
	}
}

// serveAlone serves a connection on the goroutine of the attendant.
func (p *poller) serveAlone(c *Conn) {
	p.loop.beginTask()
	p.alone.Store(c)
	p.leave(c)
	for c != nil {
		c = c.serveInput()
		p.alone.Store(c)
	}
	p.loop.endTask()
}

// beginTask counts the calling goroutine as a task that serves a connection, like one of workers.
func (l *Loop) beginTask() {
	l.workers.busy.Add(1)
	l.admission.active.Add(1)
}

func (l *Loop) endTask() {
	l.admission.done()
	l.workers.busy.Add(-1)
}

// leave ends the caller's attendance. It appoints a successor unless it has attended for client,
// which is alone: the goroutine that serves client will attend again.
func (p *poller) leave(client *Conn) {
	p.releases.Add(1)
	p.taken.Store(false)
	if p.waiting.Load() > 0 || p.alone.Load() != client {
		p.cover()
	}
}

// cover makes sure that there is an attendant.
func (p *poller) cover() {
	if !p.taken.Load() && p.taken.CompareAndSwap(false, true) {
		p.relief <- struct{}{}
	}
}

// Cover has to be called before a handler computes for long, or waits for anything else than a
// connection of the loop. It is cheap if there is nothing to do.
func (l *Loop) Cover() {
	if l.poller != nil {
		l.poller.cover()
	}
}

// awaitToken waits until another goroutine has woken the read of s. other is the connection that
// is watched meanwhile.
func (l *Loop) awaitToken(s *signals, other *Conn) {
	for p := l.poller; p != nil && other != nil && p.alone.Load() == other; {
		source := s.transport.source()
		if source == nil || !p.taken.CompareAndSwap(false, true) {
			break
		}
		if p.attendFor(s, source, other) {
			<-s.readToken
			return
		}
	}
	l.sleep(s.readToken)
}

// sleep waits for a token that another goroutine sends.
func (l *Loop) sleep(token chan struct{}) {
	p := l.poller
	if p == nil {
		<-token
		return
	}
	p.waiting.Add(1)
	p.cover()
	<-token
	p.waiting.Add(-1)
}

// attendFor attends until the read of s is woken, or source, which carries s, was served. It reports
// whether the read is woken. client is the connection that is alone.
func (p *poller) attendFor(s *signals, source, client *Conn) bool {
	p.own, p.source = s, source
	err := p.await()
	session := p.next
	p.own, p.source, p.next = nil, nil, nil
	p.resting.Store(nil)
	if err != nil {
		return false // the poller is closed, and nobody attends any more
	}
	p.leave(client)
	if session != nil {
		p.serveSession(session)
	}
	return s.flags.Load()&readWaits == 0
}

// serveSession serves the connection that carries an awaited one.
func (p *poller) serveSession(c *Conn) {
	p.loop.beginTask()
	next := c.serveInput()
	p.loop.endTask()
	if next != nil {
		p.loop.admission.run(queued{conn: next})
	}
}

// deliverAll delivers all pending events. It returns false if the attendant has to wait for more.
// A batch that was not full was the last one; a later event makes our epoll readable for the Go
// runtime, also if it comes before the wait.
func (p *poller) deliverAll(fd uintptr) bool {
	p.resting.Store(nil)
	for {
		events := p.collect(int(fd))
		if p.deliverBatch(events) {
			return true
		}
		if len(events) < len(p.batch) {
			return p.isWoken()
		}
	}
}

// deliverBatch returns true if the attendant has to serve a connection itself, which is next.
func (p *poller) deliverBatch(events []unix.EpollEvent) bool {
	if len(events) > 0 {
		p.loop.updateClock()
	}
	for i := range events {
		switch c := p.deliver(&events[i]); {
		case c == nil:
		case len(events) == 1 && p.servesItself(c):
			p.next = c
			return true
		default:
			p.loop.admission.start(c)
		}
	}
	return false
}

// isWoken reports whether the read for which the attendant waits was woken. If not, rouse ends the
// wait that follows.
func (p *poller) isWoken() bool {
	own := p.own
	if own == nil {
		return false
	}
	if own.flags.Load()&readWaits == 0 {
		return true
	}
	p.resting.Store(own)
	return own.flags.Load()&readWaits == 0
}

// servesItself reports whether the attendant serves a connection with input itself.
func (p *poller) servesItself(c *Conn) bool {
	if p.own != nil {
		return c == p.source
	}
	return p.quiet() && (c.multiplexed || p.loop.admission.immediate())
}

// quiet reports whether no other task runs or waits, and to serve a connection alone is worth it.
func (p *poller) quiet() bool {
	if p.loop.workers.busy.Load() != 0 || p.waiting.Load() != 0 || p.loop.now.Load() < p.quietFrom.Load() {
		p.calm = 0
		return false
	}
	p.calm = min(p.calm+1, longStreak)
	return p.savesSwitches()
}

// savesSwitches reports whether the attendant saves time by serving requests itself. With a single processor
// that takes many requests in short succession during which nothing else went on.
func (p *poller) savesSwitches() bool {
	return p.parallel.Load() || p.calm == longStreak && p.outer.known() && (p.direct || p.streak == longStreak)
}

// rouse wakes the attendant if it waits for events on behalf of s, which was woken by something
// else than an event.
func (p *poller) rouse(s *signals) {
	if p == nil || p.resting.Load() != s {
		return
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	if !p.closed { // the number may belong to another file otherwise
		ringBell(p.bell)
	}
}

// tick appoints an attendant if there has been none since the last tick.
func (p *poller) tick(now int64) {
	if p == nil {
		return
	}
	p.parallel.Store(p.processors() > 1)
	before, current := p.unattended, p.releases.Load()+1
	if p.unattended = 0; p.taken.Load() {
		return
	}
	p.unattended = current
	switch {
	case before != current:
		p.since = now
		return
	case now-p.since < tickMillis: // the loop also looks at its connections when there is a new one
		return
	}
	p.quietFrom.Store(now + millis(distrust))
	p.cover()
}

func newBell(epoll int) (int, error) {
	bell, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return -1, err
	}
	event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET&0xffffffff, Fd: int32(bell)}
	if errno := epollAdd(epoll, bell, &event); errno != 0 {
		closeFD(bell)
		return -1, errno
	}
	return bell, nil
}
