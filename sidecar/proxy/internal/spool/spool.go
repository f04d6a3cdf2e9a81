// Package spool keeps request bodies on disk, within a budget. Its files have no names, so the system
// frees their space even if the process is killed.
package spool

import (
	"errors"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// spare is the number of bytes that stay free on the disk, for the sidecar's state and certificates.
const spare = 16 << 20

// maxCalls limits the system calls that change files at a time, since each can block a thread.
const maxCalls = 16

// These are the errors of File.Write, besides those of the system.
var (
	ErrBudget = errors.New("limits.disk_buffers is used up")
	ErrFull   = errors.New("the disk of state_dir is full")
	ErrSlow   = errors.New("the disk of state_dir is too slow")
)

// Store accounts for the files of one server. Any goroutine may use it.
type Store struct {
	used  atomic.Int64  // used counts the bytes in all open files.
	files atomic.Int64  // files counts the open files.
	calls chan struct{} // calls has an element for each system call in progress.
	start func(func())
}

// NewStore returns an empty store. start has to run a function on another goroutine.
func NewStore(start func(func())) *Store {
	return &Store{calls: make(chan struct{}, maxCalls), start: start}
}

// Options say where a file is kept, and how far it may grow.
type Options struct {
	Dir    string        // Dir is created if it is missing.
	Budget int64         // Budget limits the bytes in all files of the store.
	Wait   time.Duration // Wait limits how long a write waits for those of other files.
}

// File holds one body. One goroutine at a time may use it.
type File struct {
	store   *Store
	options Options
	file    *os.File // file is nil before the first write.
	size    int64
	flushed int64 // This many bytes have left the page cache.
}

// NewFile returns an empty file, which the caller has to release. It does not touch the disk.
func (s *Store) NewFile(o Options) *File { return &File{store: s, options: o} }

// Write appends p, and blocks while the disk works. After an error, the file can only be released.
func (f *File) Write(p []byte) (int, error) {
	if !f.store.beginCall(f.options.Wait) {
		return 0, ErrSlow
	}
	defer f.store.endCall()
	offset := f.size
	if !f.grow(int64(len(p))) {
		return 0, ErrBudget
	}
	if err := f.writeAt(p, offset); err != nil {
		return 0, err
	}
	return len(p), f.limitCache()
}

// grow takes bytes from the budget. If they do not fit, the file gives up its part in the same step, so that
// only one of several uploads fails.
func (f *File) grow(bytes int64) bool {
	for {
		used, change := f.store.used.Load(), bytes
		fits := used+bytes <= f.options.Budget
		if !fits {
			change = -f.size
		}
		if f.store.used.CompareAndSwap(used, used+change) {
			f.size += change
			return fits
		}
	}
}

func (f *File) writeAt(p []byte, offset int64) (err error) {
	if f.file == nil {
		if f.file, err = create(f.options.Dir); err != nil {
			return err
		}
		f.store.files.Add(1)
	}
	var disk unix.Statfs_t
	if unix.Fstatfs(int(f.file.Fd()), &disk) == nil && !hasRoom(&disk, len(p)) {
		return ErrFull
	}
	_, err = f.file.WriteAt(p, offset)
	return err
}

// hasRoom reports whether the spare space remains after a write of this size. Some file systems report no sizes.
func hasRoom(disk *unix.Statfs_t, size int) bool {
	return disk.Blocks == 0 || float64(disk.Bavail)*float64(disk.Bsize) >= float64(spare+size)
}

// All files together keep maxCached bytes in the page cache, but each may keep minCached.
const (
	maxCached = 8 << 20
	minCached = 64 << 10
)

// limitCache waits for the disk when the file has used its share of the page cache. Unwritten pages count as
// the container's memory. When they fill it, the kernel stalls every request until the disk has caught up.
func (f *File) limitCache() error {
	if f.size-f.flushed < max(maxCached/f.store.files.Load(), minCached) {
		return nil
	}
	f.flushed = f.size
	return flush(f.file)
}

// Size returns the number of bytes that were written; 0 for a nil file.
func (f *File) Size() int64 {
	if f == nil {
		return 0
	}
	return f.size
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, offset int64) (int, error) { return f.file.ReadAt(p, offset) }

// Release empties the file, which may be nil, and returns its part of the budget. It does not wait for the disk.
func (f *File) Release() {
	if f == nil {
		return
	}
	s, file := f.store, f.file
	s.used.Add(-f.size)
	if f.size = 0; file == nil {
		return
	}
	s.files.Add(-1)
	f.file, f.flushed = nil, 0
	s.start(func() {
		s.calls <- struct{}{}
		defer s.endCall()
		_ = file.Close() // its content is no longer needed
	})
}

// beginCall waits until a system call may begin. It reports false if that takes longer than limit.
func (s *Store) beginCall(limit time.Duration) bool {
	select {
	case s.calls <- struct{}{}:
		return true
	default: // only a busy disk needs a timer
	}
	select {
	case s.calls <- struct{}{}:
		return true
	case <-time.After(limit):
		return false
	}
}

func (s *Store) endCall() { <-s.calls }
