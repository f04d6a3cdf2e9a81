// Package spool keeps bodies on disk, within a budget. Its files have no names, so the system
// frees their space even if the process is killed.
package spool

import (
	"cmp"
	"errors"
	"sync"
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
	calls chan struct{} // calls has an element for each write or close in progress.
	start func(func())
	cache pageCache

	// claiming is held while a file takes space, so that only one of several uploads fails for lack of it.
	claiming sync.Mutex
	used     atomic.Int64 // used counts the bytes in all open files.
}

// NewStore returns an empty store. start has to run a function on another goroutine.
func NewStore(start func(func())) *Store {
	s := &Store{calls: make(chan struct{}, maxCalls), start: start}
	s.cache.init(start, flush)
	return s
}

// Used returns the bytes in all files.
func (s *Store) Used() int64 { return s.used.Load() }

// Options say where a file is kept, and how far it may grow.
type Options struct {
	Dir    string        // Dir is created if it is missing.
	Budget int64         // Budget limits the bytes in all files of the store.
	Wait   time.Duration // Wait limits how long a write waits for those of other files.

	// Reclaim is called when the budget or the disk is full. It returns a file that its owner has given up, for
	// the store to release, or nil if there is none. It may be nil itself, and must not block.
	Reclaim func() *File
}

// File holds one body. One goroutine at a time may use it.
type File struct {
	store   *Store
	options Options
	file    *cachedFile // file is nil before the first write.
	size    int64
}

// NewFile returns an empty file, which the caller has to release. It does not touch the disk.
func (s *Store) NewFile(o Options) *File { return &File{store: s, options: o} }

// Write appends p, and blocks while the disk works. After an error, the file can only be released.
func (f *File) Write(p []byte) (int, error) {
	if err := f.writeAt(p, f.size, f.claim); err != nil {
		return 0, err
	}
	return len(p), nil
}

// writeAt writes p at an offset up to the file's size. It calls claim for the bytes by which the file grows.
func (f *File) writeAt(p []byte, offset int64, claim func(bytes int64) error) error {
	if !f.store.beginCall(f.options.Wait) {
		return ErrSlow
	}
	defer f.store.endCall()
	if f.file == nil {
		created, err := create(f.options.Dir)
		if err != nil {
			return err
		}
		f.file = &cachedFile{File: created}
	}
	if growth := offset + int64(len(p)) - f.size; growth > 0 {
		if err := claim(growth); err != nil {
			return err
		}
	}
	if _, err := f.file.WriteAt(p, offset); err != nil {
		return err
	}
	f.store.cache.add(f.file, int64(len(p)))
	return f.file.flushError()
}

// claim takes space for more bytes. If there is none, the file gives up its part of the budget.
func (f *File) claim(bytes int64) error {
	s := f.store
	full := f.diskIsFull(bytes) // outside the lock, since a network volume takes a round trip
	s.claiming.Lock()
	defer s.claiming.Unlock()
	for {
		var lack error
		switch {
		case s.used.Load()+bytes > f.options.Budget:
			lack = ErrBudget
		case full && f.diskIsFull(bytes):
			lack = ErrFull
		default:
			f.resize(f.size + bytes)
			return nil
		}
		if !f.reclaim() {
			f.resize(0)
			return lack
		}
	}
}

// claimHalf takes space for more bytes if all files then use at most half of the budget, and half of the disk's room.
func (f *File) claimHalf(bytes int64) error {
	s := f.store
	if f.diskIsFull(s.used.Load() + 2*bytes) {
		return ErrFull
	}
	s.claiming.Lock()
	defer s.claiming.Unlock()
	if s.used.Load()+bytes > f.options.Budget/2 {
		return ErrBudget
	}
	f.resize(f.size + bytes)
	return nil
}

func (f *File) resize(size int64) {
	f.store.used.Add(size - f.size)
	f.size = size
}

// reclaim releases another file, and waits until the disk has its space back. It reports false if there is none.
func (f *File) reclaim() bool {
	if f.options.Reclaim == nil {
		return false
	}
	other := f.options.Reclaim()
	if other == nil {
		return false
	}
	if file := other.detach(); file != nil {
		_ = file.Close() // its content is no longer needed
	}
	return true
}

func (f *File) diskIsFull(bytes int64) bool {
	var disk unix.Statfs_t
	return unix.Fstatfs(int(f.file.Fd()), &disk) == nil && !hasRoom(&disk, bytes)
}

// hasRoom reports whether the spare space remains after a write of this size. Some file systems report no sizes.
func hasRoom(disk *unix.Statfs_t, size int64) bool {
	return disk.Blocks == 0 || float64(disk.Bavail)*blockSize(disk) >= float64(spare+size)
}

// Size returns the number of bytes that were written; 0 for a nil file.
func (f *File) Size() int64 {
	if f == nil {
		return 0
	}
	return f.size
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.file.ReadAt(p, offset)
	return n, cmp.Or(f.file.flushError(), err)
}

// Release empties the file, which may be nil, and returns its part of the budget. It does not wait for the disk.
func (f *File) Release() {
	if f == nil {
		return
	}
	if s, file := f.store, f.detach(); file != nil {
		s.start(func() {
			s.calls <- struct{}{}
			defer s.endCall()
			_ = file.Close() // its content is no longer needed
		})
	}
}

// detach empties f, and returns the file that the caller has to close; nil if there is none.
func (f *File) detach() *cachedFile {
	file := f.file
	f.resize(0)
	if f.file = nil; file != nil {
		f.store.cache.forget(file)
	}
	return file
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
