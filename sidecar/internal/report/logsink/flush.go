package logsink

import (
	"bytes"
	"context"
	"time"

	"golang.org/x/time/rate"
)

const (
	// FlushTime limits how long Run writes the remaining lines after its context is done. The
	// program log and the access log end one after the other, so together they delay an exit by
	// one second at most.
	FlushTime = 500 * time.Millisecond

	batchBytes     = 64 << 10
	reportInterval = time.Minute
)

// flusher passes batches of lines to a goroutine that writes them, because a write may block
// forever.
type flusher struct {
	writer *Writer
	task   writeTask

	spare    []byte           // buffer for the next batch
	deadline <-chan time.Time // end of FlushTime; nil until the context is done
	stuck    bool             // a write did not return in time
	accepts  bool             // the last write succeeded

	err     error // last write error
	reports rate.Sometimes
	dropped uint64 // counter at the last report
	failed  uint64 // counter at the last report
}

// written is a finished batch with its error.
type written struct {
	batch []byte
	err   error
}

func newFlusher(w *Writer) *flusher {
	return &flusher{writer: w, task: startTask(w), reports: rate.Sometimes{Interval: reportInterval}}
}

// writeTask is a goroutine that writes batches.
type writeTask struct {
	give chan []byte
	back chan written
}

func startTask(w *Writer) writeTask {
	t := writeTask{make(chan []byte), make(chan written, 1)}
	go t.run(w)
	return t
}

// run writes batches until give is closed. A blocked write may end only with the process.
func (t writeTask) run(w *Writer) {
	defer close(t.back)
	var out *Output
	for batch := range t.give {
		out = w.useOutput(out)
		n, err := out.write(batch)
		w.counts.Written.Add(lines(batch[:n]))
		w.counts.Failed.Add(lines(batch[n:]))
		t.back <- written{batch, err}
	}
	w.releaseOutput(out)
}

// useOutput returns the output for the next write, and closes the previous one if it differs.
func (w *Writer) useOutput(previous *Output) *Output {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.out != previous {
		previous.Close()
		w.out.inUse = true
	}
	return w.out
}

// releaseOutput closes an output after its last write, if SetOutput has replaced it.
func (w *Writer) releaseOutput(out *Output) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.out != out {
		out.Close()
	}
}

// isReplaced reports whether SetOutput was called after the current write began.
func (w *Writer) isReplaced() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.out.inUse
}

func lines(batch []byte) uint64 { return uint64(bytes.Count(batch, []byte{'\n'})) }

// flush writes all queued lines. Without any, it still switches to a new output. It returns false
// if it has given up because FlushTime is over.
func (f *flusher) flush(ctx context.Context) bool {
	for {
		batch := f.writer.ring.drain(f.spare[:0], batchBytes)
		f.report() // now that the queue has space for a line about the loss
		f.task.give <- batch
		if !f.await(ctx) {
			f.stuck = true
			return false
		}
		if f.writer.ring.empty() {
			f.report()
		}
		if f.writer.ring.empty() {
			return true
		}
	}
}

// await waits for the end of a write, and reports lines that are lost in the meantime. It gives up
// a write that still blocks after its output was replaced.
func (f *flusher) await(ctx context.Context) bool {
	look := time.NewTicker(time.Second)
	defer look.Stop()
	done := ctx.Done()
	if f.deadline != nil {
		done = nil
	}
	for {
		select {
		case result := <-f.task.back:
			f.spare, f.accepts = result.batch, result.err == nil
			if result.err != nil {
				f.err = result.err
			}
			return true
		case <-look.C:
			if f.writer.isReplaced() {
				f.abandon()
				return true
			}
			f.accepts = false
			f.report()
		case <-done:
			done, f.deadline = nil, time.After(FlushTime)
		case <-f.deadline:
			return false
		}
	}
}

// abandon leaves a blocked write alone, and starts another goroutine for the new output.
func (f *flusher) abandon() {
	close(f.task.give)
	f.task, f.spare = startTask(f.writer), nil
}

// report calls Options.Lost if lines were lost since the last report, at most once in
// reportInterval.
func (f *flusher) report() {
	o := f.writer.options
	dropped, failed := f.writer.counts.Dropped.Load(), f.writer.counts.Failed.Load()
	lost := dropped != f.dropped || failed != f.failed
	if !lost || o.Lost == nil || o.SelfReporting && !f.accepts {
		return
	}
	f.reports.Do(func() {
		loss := Loss{Dropped: dropped - f.dropped, Failed: failed - f.failed}
		if loss.Failed > 0 {
			loss.Err = f.err
		}
		f.dropped, f.failed = dropped, failed
		o.Lost(loss)
	})
}

// end waits for the goroutine, unless it is stuck.
func (f *flusher) end() {
	close(f.task.give)
	if !f.stuck {
		<-f.task.back
	}
}
