package history

import (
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
