// Package ratelimit limits how often something may happen for each of many keys. Its memory is
// bounded, however many keys clients invent.
package ratelimit

import (
	"container/heap"
	"hash/maphash"
	"sync"
	"time"
)

// A Limit is a token bucket: Burst requests at once, refilled by one every Interval.
type Limit struct {
	Interval time.Duration
	Burst    int
}

// Table holds the buckets of all keys. When it is full, a bucket that has filled up again makes room, which
// changes nothing. If there is none, the one that has not been used for longest does: its client starts with a
// full one again. It is safe for concurrent use.
type Table struct {
	seeds  [2]maphash.Seed
	start  time.Time
	shards [shards]shard
}

const (
	shards   = 16
	perShard = Keys / shards
	noBucket = -1
	// Keys is the number of keys that a Table remembers.
	Keys = 1 << 16
)

// bucketID is the hash of a key. 128 bits with random seeds make collisions practically impossible,
// and no client can cause one.
type bucketID [2]uint64

// A shard has a part of the keys. Its buckets form a list, from the most to the least recently used.
type shard struct {
	mu             sync.Mutex // guards the fields below
	byID           map[bucketID]int32
	buckets        []bucket
	newest, oldest int32
	heap           []int32 // heap has the index of each bucket; see byRefill.
}

type bucket struct {
	id           bucketID
	full         time.Duration // when the bucket will be full again, since Table.start
	newer, older int32
	place        int32 // in shard.heap
}

// NewTable returns an empty Table.
func NewTable() *Table {
	t := &Table{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, start: time.Now()}
	for i := range t.shards {
		t.shards[i].newest, t.shards[i].oldest = noBucket, noBucket
	}
	return t
}

// A Bucket names the bucket of a key, with its limit.
type Bucket struct {
	Key string
	Limit
}

// Take takes a token from each bucket, or from none if one is empty. It then returns the position of
// the bucket with the longest wait, and that wait. A refusal creates no bucket, so it evicts none.
func (t *Table) Take(all []Bucket, now time.Time) (empty int, wait time.Duration) {
	ids := make([]bucketID, 0, 8)
	var used [shards]bool
	for _, b := range all {
		id := bucketID{maphash.String(t.seeds[0], b.Key), maphash.String(t.seeds[1], b.Key)}
		ids, used[id[0]%shards] = append(ids, id), true
	}
	t.each(&used, (*sync.Mutex).Lock)
	defer t.each(&used, (*sync.Mutex).Unlock)
	since := now.Sub(t.start)
	full := make([]time.Duration, 0, 8)
	for i, id := range ids {
		full = append(full, max(t.shards[id[0]%shards].fullAt(id), since)+all[i].Interval)
		if w := full[i] - since - all[i].capacity(); w > wait {
			empty, wait = i, w
		}
	}
	if wait > 0 {
		return empty, wait
	}
	for i, id := range ids {
		t.shards[id[0]%shards].setFull(id, full[i], since)
	}
	return 0, 0
}

// each locks or unlocks the used shards. The fixed order prevents a deadlock.
func (t *Table) each(used *[shards]bool, change func(*sync.Mutex)) {
	for i := range used {
		if used[i] {
			change(&t.shards[i].mu)
		}
	}
}

// capacity returns the time in which an empty bucket fills, but at most a century, so that sums do not overflow.
func (l Limit) capacity() time.Duration {
	const century = 100 * 365 * 24 * time.Hour
	return min(time.Duration(l.Burst), max(century/max(l.Interval, 1), 1)) * l.Interval
}

// fullAt returns when a bucket will be full again, and makes it the newest; 0 if there is no such bucket.
func (s *shard) fullAt(id bucketID) time.Duration {
	at, known := s.byID[id]
	if !known {
		return 0
	}
	s.unlink(at)
	s.push(at)
	return s.buckets[at].full
}

// setFull sets when a bucket will be full again. It creates the bucket if necessary.
func (s *shard) setFull(id bucketID, full, now time.Duration) {
	at, known := s.byID[id]
	if !known {
		at = s.vacate(now)
		s.buckets[at].id, s.byID[id] = id, at
		s.push(at)
	}
	s.buckets[at].full = full
	heap.Fix((*byRefill)(s), int(s.buckets[at].place))
}

// vacate returns the index of a bucket that is in the heap, but has no key and is not in the list.
func (s *shard) vacate(now time.Duration) int32 {
	if s.byID == nil {
		s.byID = make(map[bucketID]int32)
	}
	if at := int32(len(s.buckets)); at < perShard {
		s.buckets, s.heap = append(s.buckets, bucket{place: at}), append(s.heap, at)
		return at
	}
	at := s.heap[0]
	if s.buckets[at].full > now {
		at = s.oldest
	}
	s.unlink(at)
	delete(s.byID, s.buckets[at].id)
	return at
}

func (s *shard) unlink(at int32) {
	b := &s.buckets[at]
	if b.newer == noBucket {
		s.newest = b.older
	} else {
		s.buckets[b.newer].older = b.older
	}
	if b.older == noBucket {
		s.oldest = b.newer
	} else {
		s.buckets[b.older].newer = b.newer
	}
}

func (s *shard) push(at int32) {
	s.buckets[at].newer, s.buckets[at].older = noBucket, s.newest
	if s.newest == noBucket {
		s.oldest = at
	} else {
		s.buckets[s.newest].newer = at
	}
	s.newest = at
}

// Share returns the limit for one of n members of a group that have this limit together.
func (l Limit) Share(n int) Limit {
	return Limit{Interval: l.Interval * time.Duration(n), Burst: max(l.Burst/n, 1)}
}
