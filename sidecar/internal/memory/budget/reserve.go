package budget

import "time"

// Reserve takes bytes from the memory limit or its reserve for something that is neither a running
// handler nor a lent buffer, until Release. It reports false if they do not fit.
func (b *Budget) Reserve(bytes int64) bool {
	if u := b.usage(); u.limit != 0 && bytes > min(u.reservable(), b.containerRoom()) {
		b.shortUntil.Store(b.alarm.Now() + millis(shortAfterRefusal))
		b.NoteOutOfMemory()
		return false
	}
	b.Charge(bytes)
	return true
}

// Charge is Reserve for bytes that may exceed the limit and its reserve, as lent buffers may. The caller bounds them.
func (b *Budget) Charge(bytes int64) { b.lent.Add(bytes) }

// Release gives back what Reserve or Charge took.
func (b *Budget) Release(bytes int64) {
	b.lent.Add(-bytes)
	if b.queue.waiting.Load() > 0 {
		b.admitQueued()
	}
}

// shortAfterRefusal is the time for which Contended reports a reservation that did not fit.
const shortAfterRefusal = 2 * time.Second

// Contended returns the bytes that running requests take; 0 unless another one waits for memory, or has just
// been refused a reservation.
func (b *Budget) Contended() int64 {
	if b.Waiting() == 0 && b.alarm.Now() >= b.shortUntil.Load() {
		return 0
	}
	return b.used()
}

// ReserveIdle is Reserve for memory that is held while nothing happens, such as that of an
// idle connection, until ReleaseIdle. All such reservations together get half of the
// limit, or minIdleBytes, so that the rest is left for running requests.
func (b *Budget) ReserveIdle(bytes int64) bool {
	if u := b.usage(); u.limit != 0 && u.idle+bytes > u.maxIdle() {
		return false
	}
	b.idle.Add(bytes)
	b.Charge(bytes)
	return true
}

// ReleaseIdle gives back what ReserveIdle took.
func (b *Budget) ReleaseIdle(bytes int64) {
	b.idle.Add(-bytes)
	b.Release(bytes)
}

// Promise allows a peer to send up to this many more bytes ahead, and returns how many. With those that it
// holds, it gets at most a third of what others have left, and none while memory is short. The bytes count
// as lent buffers when they arrive. The promise lasts until Withdraw.
func (b *Budget) Promise(held, bytes int64) int64 {
	if limit := b.limit.Load(); limit != 0 {
		left := limit/promisedDivisor - b.promised.Load() + held
		bytes = max(0, min(bytes, left/onePeerDivisor-held, limit-b.used()))
	}
	b.promised.Add(bytes)
	return bytes
}

// Withdraw ends a promise.
func (b *Budget) Withdraw(bytes int64) { b.promised.Add(-bytes) }
