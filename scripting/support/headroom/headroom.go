// Package headroom ends work for which the process has no memory left, before the kernel kills the process.
//
// The cost of a script per byte differs a hundredfold with its content, so no estimate of the whole is good enough to
// decide by. Instead a job announces each step, and the step is compared with what the process uses at that moment.
// Like the garbage collector's limit, the limit belongs to the process.
package headroom

import (
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"outrider/scripting/support/footprint"
)

// usableShare is the part of the limit that Go's memory may fill; the rest is for garbage and the program's code.
const usableShare = 85 // percent

// A Limit is the memory of a container or a machine.
type Limit struct {
	// Total is in bytes; 0 means no limit.
	Total int64
	// Outside returns the bytes that count for Total but are not Go's, such as socket buffers. It may be nil.
	Outside func() int64
}

//nolint:gochecknoglobals // the memory is the process's
var (
	limit   atomic.Pointer[Limit]
	running sync.Mutex // held by a job, since two would count on the same free memory
)

// SetLimit sets the limit for the jobs that start from now on. There is none at first.
func SetLimit(l Limit) { limit.Store(&l) }

// Total returns the limit in bytes, or math.MaxInt64 if there is none.
func Total() int64 {
	if l := limit.Load(); l != nil && l.Total > 0 {
		return l.Total
	}
	return math.MaxInt64
}

// free returns the bytes that the process may still allocate. Garbage counts as used.
func (l *Limit) free() int64 {
	now := footprint.Read()
	used := now.Held - now.Free
	if l.Outside != nil {
		used += l.Outside()
	}
	return l.Total/100*usableShare - used
}

// settleTime is the time after which earlier work has released its memory. esbuild keeps that of a build for 250 ms.
const settleTime = 300 * time.Millisecond

// freeFor is like free, but makes room if that is less than need.
func (l *Limit) freeFor(need int64) int64 {
	free := l.free()
	for _, pause := range []time.Duration{0, settleTime} {
		if free < need {
			time.Sleep(pause)
			runtime.GC()
			free = l.free()
		}
	}
	return free
}

// Work describes a job for the message of its refusal.
type Work struct {
	// File is the name of the input, and What its kind, as in "the script".
	File, What string
	// Size is that of the input if it is known, and Estimate the memory that the whole job is likely to need, both in bytes.
	Size, Estimate int64
	// Remedy says how to need less.
	Remedy string
}

// A Job is work in progress, for one goroutine. Nothing limits a nil Job.
type Job struct {
	limit  *Limit
	credit int64 // bytes that may be announced until the next measurement
}

// smallJob is the number of bytes that any job may take. A sidecar that is full of connections must still be able to
// reload or roll back an ordinary script.
const smallJob = 4 << 20

// shortage is the panic with which Grow ends a job.
type shortage struct{ missing int64 } // bytes

// Run runs a job, after any other has ended; a job must not start another. It returns an [*Error] if
// [Job.Grow] has ended the job. The job may complete w when it knows more.
func Run(w *Work, job func(*Job) error) error {
	l := limit.Load()
	if l == nil || l.Total == 0 {
		return job(nil)
	}
	running.Lock()
	defer running.Unlock()
	short, err := (&Job{limit: l, credit: smallJob}).run(job)
	if short == nil {
		return err
	}
	free := max(l.freeFor(math.MaxInt64), 0) // the job's memory is garbage now
	return &Error{Work: *w, Need: max(w.Estimate, free+short.missing), Free: free, Total: l.Total}
}

func (j *Job) run(job func(*Job) error) (short *shortage, err error) {
	defer func() {
		x := recover()
		if short, _ = x.(*shortage); x != nil && short == nil {
			panic(x)
		}
	}()
	return nil, job(j)
}

// Grow announces that the job is about to keep so many more bytes. If they are not free, it ends the job with a panic
// that [Run] recovers. Small steps are cheap, and may be a third of the truth: memory is measured every so often.
func (j *Job) Grow(bytes int64) {
	if j == nil {
		return
	}
	if j.credit -= bytes; j.credit >= 0 {
		return
	}
	const leastCredit, mostCredit = 256 << 10, 1 << 20
	free := j.limit.freeFor(bytes + leastCredit)
	if free < bytes+leastCredit {
		panic(&shortage{missing: bytes + leastCredit - free})
	}
	j.credit = min((free-bytes)/3, mostCredit)
}

// Free returns the bytes that the job may take without a garbage collection.
func (j *Job) Free() int64 {
	if j == nil {
		return math.MaxInt64
	}
	return max(j.limit.free(), j.credit)
}

// PassOn panics again if a recovered value is that of [Job.Grow].
func PassOn(recovered any) {
	if _, ok := recovered.(*shortage); ok {
		panic(recovered)
	}
}

// An Error says that work needs more memory than is free. Its fields are in bytes.
type Error struct {
	Work
	Need, Free, Total int64
}

func (e *Error) Error() string {
	const mib = 1 << 20
	what := e.What
	if e.Size > 0 {
		what += fmt.Sprintf(" is %d bytes and", e.Size)
	}
	return fmt.Sprintf("%s needs about %d MiB of memory to load, but only %d of %d MiB are free: raise the memory limit, or %s",
		what, (e.Need+mib-1)/mib, e.Free/mib, e.Total/mib, e.Remedy)
}
