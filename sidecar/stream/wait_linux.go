//go:build !portable

package stream

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// wait holds the way in which the attendant waits for events. There are two.
//
// Usually our epoll is registered in that of the Go runtime. This blocks no thread, but each event
// passes through both, and the scheduler looks for other work before each wait.
//
// While single requests follow each other quickly, that costs more than the rest of the wait. The
// attendant then waits directly, in a system call. Our epoll is not registered in the other one
// meanwhile, since that would wake a second thread for each event. The thread keeps its processor
// during these waits, so other goroutines share one processor less. If there is no other, they get it
// back when the runtime has events for them.
type wait struct {
	epoll *os.File        // unknown to the runtime's epoll
	raw   syscall.RawConn // of epoll

	// registered is another descriptor of the same epoll, which the runtime's epoll watches. It is nil
	// during direct waits, and guarded by poller.mu.
	registered *os.File
	viaRuntime syscall.RawConn // of registered
	outer      outer

	// Methods, stored because a method value would be allocated for each wait.
	step  func(fd uintptr) bool // deliverOrSwitch
	block func(fd uintptr)      // awaitBatch

	shortWait int64       // the longest time between two waits that counts as short
	stuck     atomic.Bool // enterRuntime has failed; set by the attendant

	// Only the attendant uses these:
	direct  bool
	arrived int   // events in the batch after a direct wait; -1 if a signal has ended it
	length  int   // direct waits since they began
	wanted  bool  // the runtime has events for other goroutines
	streak  int   // see countWait
	last    int64 // time of the last wait, on the loop's clock
	yields  yields
}

// All times are in milliseconds.
const (
	// defaultShortWait is the usual wait.shortWait.
	defaultShortWait = 1
	// longStreak is the number of short waits after which direct ones begin. To begin and to end them
	// costs about as much as one request.
	longStreak = 100
	// longWaitCost is the number of short waits that make up for one that was not short.
	longWaitCost = 20
	// sparseWaitCost is the same for one that was short, but not very short, with a single processor. Direct
	// waits keep that from everything else, so they need some 3,500 requests per second there.
	sparseWaitCost = 5
	// directLimit is the longest direct wait. After 10 ms the runtime takes the processor away even if
	// nobody needs it, and then works more for some time. A much shorter limit would cost time: the
	// kernel would have to set its timer for each wait.
	directLimit = 10
)

func (p *poller) prepareWaits(epoll int) (err error) {
	p.epoll = os.NewFile(uintptr(epoll), "epoll") // still in blocking mode, so it is not registered
	if p.raw, err = p.epoll.SyscallConn(); err != nil {
		return err
	}
	p.step, p.block, p.shortWait = p.deliverOrSwitch, p.awaitBatch, defaultShortWait
	if err := errors.Join(unix.SetNonblock(epoll, true), p.enterRuntime()); err != nil {
		return err
	}
	return p.viaRuntime.Control(func(fd uintptr) { p.outer = findOuter(int(fd)) })
}

// enterRuntime registers our epoll in that of the runtime.
func (p *poller) enterRuntime() (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return net.ErrClosed
	}
	p.outer.unwatch(p.fd)
	defer func() {
		if err != nil {
			p.outer.watch(p.fd) // harmless if it was not watched before
		}
	}()
	fd, err := unix.FcntlInt(uintptr(p.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("fcntl", err)
	}
	file := os.NewFile(uintptr(fd), "epoll")
	// NewFile hides that the kernel has refused, which limits the registrations of all epolls of a
	// user. Only a registered file can have a deadline.
	if err := file.SetReadDeadline(time.Time{}); err != nil {
		return errors.Join(err, file.Close())
	}
	p.registered = file
	p.viaRuntime, err = file.SyscallConn()
	return err
}

func (p *poller) leaveRuntime() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.registered.Close()
	p.registered = nil
	if !p.closed && !p.parallel.Load() {
		p.outer.watch(p.fd)
	}
}

// await waits for events and delivers them, until the attendant has something else to do. It
// returns an error after close.
func (p *poller) await() error {
	for {
		if p.direct {
			if done, err := p.awaitDirectly(); done || err != nil {
				return err
			}
			err := p.enterRuntime()
			if errors.Is(err, net.ErrClosed) {
				return err
			}
			if p.stuck.Store(err != nil); err != nil { // no descriptor or registration is free
				continue
			}
			if p.streak = 0; p.wanted && p.length >= longStreak {
				p.streak = longStreak - 2 // one usual wait is enough: the runtime looks at its events in it
			}
			p.direct, p.wanted, p.length = false, false, 0
		}
		if err := p.viaRuntime.Read(p.step); err != nil || !p.direct {
			return err
		}
		p.leaveRuntime()
	}
}

// deliverOrSwitch is deliverAll, and also returns true if direct waits begin.
func (p *poller) deliverOrSwitch(fd uintptr) bool {
	if p.deliverAll(fd) {
		return true
	}
	p.countWait()
	p.direct = p.streak == longStreak && p.isCalm()
	return p.direct
}

// countWait counts the wait that begins now. Each short wait prolongs the streak, and each other one
// shortens it by more.
func (p *poller) countWait() {
	now, short := p.loop.now.Load(), p.shortWait
	if !p.parallel.Load() {
		short--
	}
	switch passed := now - p.last; {
	case passed <= short:
		p.streak = min(p.streak+1, longStreak)
	case passed <= p.shortWait:
		p.streak = max(p.streak-sparseWaitCost, 0)
	default:
		p.streak = max(p.streak-longWaitCost, 0)
	}
	p.last = now
}

// isCalm reports whether nothing goes on in the loop but what the attendant waits for.
func (p *poller) isCalm() bool {
	busy := p.loop.workers.busy.Load()
	return p.savesSwitches() && p.waiting.Load() == 0 && (busy == 0 || busy == 1 && p.own != nil)
}

// awaitDirectly is await with direct waits. It returns false when they have to end.
func (p *poller) awaitDirectly() (done bool, err error) {
	for !p.isWoken() {
		p.countWait()
		if !p.stuck.Load() && (p.streak == 0 || p.wanted || !p.isCalm()) {
			return false, nil
		}
		p.length++
		p.yields.letOthersRun(p.parallel.Load(), p.loop.now.Load())
		if err := p.raw.Control(p.block); err != nil {
			return false, err
		}
		p.resting.Store(nil)
		p.wanted = p.arrived > 0 && p.outer.isIn(p.batch[:p.arrived])
		switch {
		case p.arrived > 0 && p.deliverBatch(p.batch[:p.arrived]):
			return true, nil
		case p.arrived == 0, p.stuck.Load():
			return p.isWoken(), nil
		}
	}
	return true, nil
}

// awaitBatch blocks the thread until there are events, and collects them. The runtime is not told if there
// is a single processor: it would take that away after 20 us, and then look for such cases all the time.
func (p *poller) awaitBatch(fd uintptr) {
	if p.parallel.Load() {
		p.arrived, _ = unix.EpollWait(int(fd), p.batch[:], directLimit)
	} else {
		p.arrived = epollWait(int(fd), p.batch[:], directLimit)
	}
}

// endWaits makes all waits fail. A direct one may last for a moment yet.
func (p *poller) endWaits() {
	p.mu.RLock()
	registered := p.registered
	p.mu.RUnlock()
	_ = p.epoll.Close()
	if registered != nil {
		_ = registered.Close()
	}
}
