package acme

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
)

// After freeAttempts orders without a saved certificate, a name gets one order per pause.
const (
	freeAttempts = 3
	pause        = 15 * time.Minute
)

// attempts counts the orders of a name since its last certificate. certmagic's own backoff is lost in a
// restart, so a restart loop would use up the authority's rate limit.
type attempts struct {
	storage certmagic.Storage
	key     string

	mu     sync.Mutex
	record record
}

// record is the stored form of attempts.
type record struct {
	Count  int       `json:"count"`
	Since  time.Time `json:"since"`
	Last   time.Time `json:"last"`
	Reason string    `json:"reason,omitempty"` // Reason explains the last failure.
}

// wait returns the time until the next order is allowed. A clock that was set back does not prolong it.
func (r record) wait() time.Duration {
	if r.Count < freeAttempts {
		return 0
	}
	return min(pause, time.Until(r.Last.Add(pause)))
}

// load reads the record. A damaged one is replaced by the next order.
func (a *attempts) load(ctx context.Context) {
	var r record
	if data, err := a.storage.Load(ctx, a.key); err == nil && json.Unmarshal(data, &r) == nil {
		a.set(r)
	}
}

// await waits until an order is allowed. It returns an error if the order could not be counted.
func (a *attempts) await(ctx context.Context) error {
	if err := sleep(ctx, a.current().wait()); err != nil {
		return err
	}
	return a.store(ctx, a.current())
}

// count records an order before its first request is sent, so that a crash cannot hide it.
func (a *attempts) count(ctx context.Context) {
	r := a.current()
	r.Count++
	r.Since, r.Last = cmp.Or(r.Since, time.Now()), time.Now()
	_ = a.store(ctx, r) // the storage reports its errors
}

func (a *attempts) fail(ctx context.Context, reason string) {
	r := a.current()
	r.Since, r.Reason = cmp.Or(r.Since, time.Now()), reason
	_ = a.store(ctx, r) // the storage reports its errors
}

func (a *attempts) reset(ctx context.Context) {
	a.set(record{})
	_ = a.storage.Delete(ctx, a.key) // the next start tries again
}

func (a *attempts) store(ctx context.Context, r record) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := a.storage.Store(ctx, a.key, data); err != nil {
		return err
	}
	a.set(r)
	return nil
}

func (a *attempts) current() record {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.record
}

func (a *attempts) set(r record) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.record = r
}
