package history

import (
	"iter"
	"sync"
	"time"
)

// A ring holds the last records of one kind. Requests.mu guards all of it but the slots. A copy is a
// snapshot that can be read without that lock.
type ring struct {
	slots  []requestRecord
	added  uint64 // records so far
	newest uint64 // serial number of the last one
}

// A requestRecord is a slot for one request. It is reused.
type requestRecord struct {
	mu       sync.Mutex // guards the fields below
	previous uint64     // serial number of the record before it in the ring
	recorded time.Time  // shortly after the end of the request
	tracker  *tracker   // nil if the request was not tracked
	Finished            // its Serial is 0 if the slot is empty
}

// claim returns the slot for the next record, locked. A reader that knows the serial number therefore
// waits until the record is written.
func (r *ring) claim(serial uint64) *requestRecord {
	f := &r.slots[r.added%uint64(len(r.slots))]
	f.mu.Lock()
	f.Serial, f.previous = serial, r.newest
	r.added, r.newest = r.added+1, serial
	return f
}

// visit calls see for the records after a serial number, from the newest back, while it holds their
// lock. If some were overwritten, it returns a time before which they began; else the zero time.
func (r *ring) visit(after uint64, see func(*requestRecord)) (lost time.Time) {
	ended := time.Now()
	for serial, position := r.newest, r.added; serial > after; {
		position--
		f := &r.slots[position%uint64(len(r.slots))]
		f.mu.Lock()
		if f.Serial != serial {
			f.mu.Unlock()
			return ended
		}
		see(f)
		serial, ended = f.previous, f.recorded
		f.mu.Unlock()
	}
	return time.Time{}
}

// A cursor reads a snapshot of a ring from the oldest record on, while new ones may overwrite it.
type cursor struct {
	ring

	position uint64
	after    uint64    // serial number of the last record that was read or skipped
	lost     time.Time // if some records were overwritten, a time before which they began
}

// cursorAfter returns a cursor for the records after a serial number.
func (r *ring) cursorAfter(serial uint64) *cursor {
	most := min(r.added, uint64(len(r.slots)), r.newest-min(serial, r.newest))
	return &cursor{ring: *r, position: r.added - most, after: serial}
}

// next returns what read makes of the next record while it holds its lock, and its serial number, which is 0 at the end.
func (c *cursor) next[T any](read func(*requestRecord) T) (value T, serial uint64) {
	for ; serial == 0 && c.position < c.added; c.position++ {
		f := &c.slots[c.position%uint64(len(c.slots))]
		f.mu.Lock()
		if f.Serial > c.after && f.Serial <= c.newest {
			if f.previous > c.after {
				c.lost = f.recorded
			}
			value, serial, c.after = read(f), f.Serial, f.Serial
		}
		f.mu.Unlock()
	}
	if serial == 0 && c.after < c.newest {
		c.lost = time.Now()
	}
	return value, serial
}

// merge yields what read makes of the records of two cursors, in the order of their serial numbers. It holds no
// lock while it yields.
func merge[T any](a, b *cursor, read func(*requestRecord) T) iter.Seq[T] {
	return func(yield func(T) bool) {
		ofA, serialA := a.next(read)
		ofB, serialB := b.next(read)
		for serialA != 0 || serialB != 0 {
			if serialB == 0 || serialA != 0 && serialA < serialB {
				if !yield(ofA) {
					return
				}
				ofA, serialA = a.next(read)
				continue
			}
			if !yield(ofB) {
				return
			}
			ofB, serialB = b.next(read)
		}
	}
}
