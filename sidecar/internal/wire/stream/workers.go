package stream

import (
	"sync"
	"sync/atomic"
)

// maxParked bounds how many idle workers are kept.
const maxParked = 256

// workers are goroutines that run one task after the other. They are reused because their
// stacks have already grown to the size that a task needs. The last one parked is reused
// first, since its stack is most likely in the CPU cache.
type workers struct {
	busy   atomic.Int64 // running tasks
	mu     sync.Mutex   // guards parked and closed
	parked []*worker
	closed bool
}

// worker is one goroutine; next receives its tasks.
type worker struct{ next chan task }

// task is a connection with input, or a function.
type task struct {
	conn *Conn
	f    func()
}

func (ws *workers) run(f func()) { ws.start(task{f: f}) }

// serve continues with a connection that belongs to a task from now on.
func (ws *workers) serve(c *Conn) { ws.start(task{conn: c}) }

func (ws *workers) start(t task) {
	ws.busy.Add(1)
	w := ws.unpark()
	if w == nil {
		w = &worker{next: make(chan task, 1)}
		go w.work(ws)
	}
	w.next <- t
}

func (w *worker) work(ws *workers) {
	for t := range w.next {
		if t.conn != nil {
			b := t.conn.loop.Budget() // a Virtual may be used again before serveAll returns
			t.conn.serveAll()
			b.Done()
		} else {
			t.f()
		}
		ws.busy.Add(-1)
		if !ws.park(w) {
			return
		}
	}
}

func (ws *workers) unpark() *worker {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	last := len(ws.parked) - 1
	if last < 0 {
		return nil
	}
	w := ws.parked[last]
	ws.parked = ws.parked[:last]
	return w
}

func (ws *workers) park(w *worker) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.closed || len(ws.parked) >= maxParked {
		return false
	}
	ws.parked = append(ws.parked, w)
	return true
}

// close ends the idle workers now, and the others after their task.
func (ws *workers) close() {
	ws.mu.Lock()
	ws.closed = true
	ws.mu.Unlock()
	ws.endIdle()
}

func (ws *workers) endIdle() {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, w := range ws.parked {
		close(w.next)
	}
	ws.parked = nil
}
