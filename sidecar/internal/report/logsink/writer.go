// Package logsink writes log lines in the background. The program log and the access log use it,
// so that nothing that logs a line ever waits for the reader of the log: when the destination
// does not keep up, lines are dropped and counted.
package logsink

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Options configure a [Writer].
type Options struct {
	// Delay is the maximum time that a line waits, to be written together with others.
	Delay time.Duration
	// Lost is called after lines were lost, at most once a minute. Optional.
	Lost func(Loss)
	// SelfReporting says that Lost logs to this Writer. It is then called only when the output
	// accepts lines again, since its own line would be lost before.
	SelfReporting bool
}

// Loss describes lines that were lost since the previous report.
type Loss struct {
	Dropped uint64 // the destination did not keep up
	Failed  uint64 // the destination returned an error
	Err     error  // the last of these errors
}

// Counts contains the number of lines by their result.
type Counts struct {
	Written atomic.Uint64
	Dropped atomic.Uint64 // the destination did not keep up
	Failed  atomic.Uint64 // the destination returned an error
}

// Writer queues lines and writes them to an [Output]. Its methods can be called concurrently, and
// none of them except Run blocks.
type Writer struct {
	options Options
	ring    *ring

	mu  sync.Mutex // guards out
	out *Output

	asleep atomic.Bool   // Run is waiting for a line
	wake   chan struct{} // wakes Run
	filled chan struct{} // tells Run to write before the end of Delay

	counts Counts
}

const (
	ringLines  = 4096
	fillMark   = ringLines / 4 // number of lines after which Run does not wait for further ones
	maxLongSum = 4 << 20       // bytes; bounds the memory for lines longer than keptLine
)

// New returns a Writer to out. Lines are queued until Run writes them.
func New(out *Output, o Options) *Writer {
	return &Writer{options: o, out: out, ring: newRing(ringLines), wake: make(chan struct{}, 1), filled: make(chan struct{}, 1)}
}

// SetOutput switches to another output, also while a write to the previous one blocks. That one is
// closed when its last write has ended.
func (w *Writer) SetOutput(to *Output) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.out != nil && w.out.inUse {
		signal(w.wake) // also if Run is awake, since that may be its last write for a long time
	} else {
		w.out.Close()
	}
	w.out = to
}

// Close closes the output. Run must have ended.
func (w *Writer) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.out.Close()
}

// Counts returns the counters of all lines.
func (w *Writer) Counts() *Counts { return &w.counts }

// Write queues a copy of text, which must end with a line break. It implements io.Writer for
// loggers, and never returns an error, since there would be no place to log it.
func (w *Writer) Write(text []byte) (int, error) {
	if len(text) == 0 {
		return 0, nil
	}
	if line, ok := w.Reserve(); ok {
		line.Text = append(line.Text, text...)
		w.Commit(line)
	}
	return len(text), nil
}

// Line is a reserved place in the queue. The caller appends to Text.
type Line struct {
	Text []byte

	slot *slot
	at   uint64
}

// Reserve returns a place for one line, which the caller must pass to Commit without delay. If the
// queue is full, it counts a dropped line and returns false.
func (w *Writer) Reserve() (line Line, ok bool) {
	s, at := w.ring.claim()
	if s == nil {
		w.counts.Dropped.Add(1)
		return Line{}, false
	}
	return Line{s.room(), s, at}, true
}

// Commit queues a line for writing.
func (w *Writer) Commit(line Line) {
	if n := int64(len(line.Text)); n > keptLine && w.ring.long.Add(n) > maxLongSum {
		w.ring.long.Add(-n)
		w.counts.Dropped.Add(1)
		line.Text = line.Text[:0]
	}
	line.slot.line = line.Text
	w.ring.publish(line.slot, line.at)
	w.wakeRun()
	if line.at%fillMark == fillMark-1 {
		signal(w.filled)
	}
}

// wakeRun wakes Run if it is waiting for a line.
func (w *Writer) wakeRun() {
	if w.asleep.Load() && w.asleep.CompareAndSwap(true, false) {
		signal(w.wake)
	}
}

func signal(to chan<- struct{}) {
	select {
	case to <- struct{}{}:
	default: // Run has not yet noticed the previous one
	}
}

// Run writes the queued lines. When ctx is done, it writes the remaining ones, for up to
// [FlushTime], and returns.
func (w *Writer) Run(ctx context.Context) {
	f := newFlusher(w)
	defer f.end()
	pause := time.NewTimer(0)
	defer pause.Stop()
	for w.awaitLine(ctx) {
		if w.options.Delay > 0 {
			pause.Reset(w.options.Delay)
			select {
			case <-pause.C:
			case <-w.filled:
			case <-ctx.Done():
			}
		}
		if !f.flush(ctx) {
			return
		}
	}
}

// awaitLine waits until a line is queued. It returns false if ctx is done and the queue is empty.
func (w *Writer) awaitLine(ctx context.Context) bool {
	if !w.ring.empty() {
		return true
	}
	w.asleep.Store(true)
	if !w.ring.empty() && w.asleep.CompareAndSwap(true, false) {
		return true
	}
	select {
	case <-w.wake:
		return true
	case <-ctx.Done():
		return !w.ring.empty()
	}
}
