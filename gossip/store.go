package gossip

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"time"
)

const (
	maxClaims      = 4096    // in a store
	maxPerObserver = 256     // of one observer: those with the highest Seq
	maxAhead       = 1 << 20 // limit of a Seq above the observer's highest so far
	maxBehind      = 16 * maxPerObserver
)

// outcome is the result of merging a claim.
type outcome int

const (
	rejected outcome = iota // see the Reason
	known                   // not newer than what is held
	repeated                // newer, with the same state
	changed                 // new register or new state
	forged                  // carries our observer ID and was not written here
)

// store holds claims, at most one for each register, of admitted observers and of this
// sidecar. It has no clock: methods that need the time take it as an argument.
//
// Merging keeps the maximum Seq of each register, and the maxPerObserver highest of
// each observer. It is therefore idempotent, commutative and associative as long as the
// store as a whole has room.
type store struct {
	self        Observer
	seq         uint64 // of our latest claim
	observers   map[Observer]*observed
	size        int
	sum         uint64            // of the hashes of all claims
	oldest      time.Time         // no claim was made before
	undelivered map[register]bool // changed since take; true: the Receiver knows an older state
	evicted     evictions
}

// observed holds the claims of one admitted observer.
type observed struct {
	top    uint64 // the highest Seq seen
	claims map[string]*held
}

type held struct {
	claim     Claim // without Age
	born      time.Time
	hash      uint64
	delivered bool // the Receiver knows this register
	once      bool // our own claim, which is not repeated
}

func newStore(self Observer) *store {
	s := &store{self: self, observers: map[Observer]*observed{}, undelivered: map[register]bool{}, evicted: evictions{}}
	s.admit(self)
	return s
}

// admit accepts claims of an observer from now on.
func (s *store) admit(o Observer) {
	if s.observers[o] == nil {
		s.observers[o] = &observed{claims: map[string]*held{}}
	}
}

// forget removes an observer and all its claims.
func (s *store) forget(o Observer) {
	from := s.observers[o]
	if from == nil || o == s.self {
		return
	}
	for _, h := range from.claims {
		s.remove(h)
	}
	s.forgetEvicted(o)
	delete(s.observers, o)
}

// merge merges a claim that a peer made or relays. The Reason explains a rejection.
func (s *store) merge(c Claim, now time.Time) (outcome, Reason) {
	from := s.observers[c.Observer]
	switch {
	case from == nil:
		return rejected, UnknownObserver
	case c.Age >= TTL:
		return rejected, Expired
	case c.Observer == s.self:
		return s.own(c), ""
	case from.top > 0 && c.Seq > from.top && c.Seq-from.top > maxAhead:
		return rejected, Ahead
	case from.top > maxBehind && c.Seq < from.top-maxBehind:
		return rejected, Behind
	}
	from.top = max(from.top, c.Seq)
	before := from.claims[c.Key]
	if before != nil && c.Seq <= before.claim.Seq {
		return known, ""
	}
	result := repeated
	if before == nil || before.claim.State != c.State {
		result = changed
	}
	s.put(from, c, now)
	if from.claims[c.Key] == nil {
		return known, "" // evicted at once: the observer's other claims are newer
	}
	return result, ""
}

// own classifies a received claim that carries our own observer ID.
func (s *store) own(c Claim) outcome {
	h := s.observers[s.self].claims[c.Key]
	same := h != nil && h.claim.Seq == c.Seq
	if c.Seq > s.seq || same && h.claim.State != c.State {
		return forged
	}
	return known
}

// write makes a claim of our own. It returns false if that state is already in force.
func (s *store) write(key string, state State, now time.Time) (c Claim, ok bool) {
	own := s.observers[s.self]
	h := own.claims[key]
	_, evicted := s.evicted[register{s.self, key}]
	if h != nil && h.claim.State == state && (!h.once || state == Up) || h == nil && state == Up && !evicted {
		return Claim{}, false
	}
	return s.next(key, state, now), true
}

// writeOnce makes a claim of our own that is not repeated, whatever state is in force.
func (s *store) writeOnce(key string, state State, now time.Time) Claim {
	c := s.next(key, state, now)
	if h := s.observers[s.self].claims[key]; h != nil {
		h.once = true
	}
	return c
}

func (s *store) next(key string, state State, now time.Time) Claim {
	s.seq++
	c := Claim{Observer: s.self, Seq: s.seq, Key: key, State: state}
	s.put(s.observers[s.self], c, now)
	return c
}

// repeat renews our own claims that stand and have reached the age.
func (s *store) repeat(age time.Duration, now time.Time) []Claim {
	var again []Claim
	for _, h := range s.inOrder(s.observers[s.self]) {
		if h.stands() && now.Sub(h.born) >= age {
			again = append(again, s.next(h.claim.Key, h.claim.State, now))
		}
	}
	return again
}

// rename changes our observer ID and renews the claims that stand under it.
func (s *store) rename(self Observer, now time.Time) []Claim {
	before := s.observers[s.self]
	old := s.inOrder(before)
	for _, h := range old {
		s.remove(h)
	}
	s.forgetEvicted(s.self)
	delete(s.observers, s.self)
	s.self, s.seq = self, 0
	s.admit(self)
	var again []Claim
	for _, h := range old {
		if h.stands() {
			again = append(again, s.next(h.claim.Key, h.claim.State, now))
		}
	}
	return again
}

// put writes a register, and evicts an old one if the store is full.
func (s *store) put(from *observed, c Claim, now time.Time) {
	h := from.claims[c.Key]
	if h == nil {
		_, evicted := s.evicted[c.register()]
		delete(s.evicted, c.register())
		h = &held{delivered: c.Observer != s.self && (evicted || s.undelivered[c.register()])}
		from.claims[c.Key] = h
		s.size++
	}
	s.sum -= h.hash
	h.born = now.Add(-c.Age)
	h.claim, h.hash, h.once = c, fingerprint(c), false
	h.claim.Age = 0
	s.sum += h.hash
	if s.size == 1 && len(s.evicted) == 0 || h.born.Before(s.oldest) {
		s.oldest = h.born
	}
	if c.Observer != s.self {
		s.undelivered[c.register()] = h.delivered
	}
	if len(from.claims) > maxPerObserver {
		s.evict(oldest(from))
	}
	if s.size > maxClaims {
		s.evict(oldest(s.biggest()))
	}
}

// biggest returns the observer with the most claims, so that a flood evicts its own
// claims.
func (s *store) biggest() *observed {
	return slices.MaxFunc(slices.Collect(maps.Values(s.observers)), func(a, b *observed) int {
		return cmp.Compare(len(a.claims), len(b.claims))
	})
}

func oldest(from *observed) *held {
	var first *held
	for _, h := range from.claims {
		if first == nil || h.claim.Seq < first.claim.Seq {
			first = h
		}
	}
	return first
}

// remove deletes a register. The removal is reported only if the register was, which
// keeps undelivered bounded.
func (s *store) remove(h *held) {
	at := h.claim.register()
	delete(s.observers[at.observer].claims, at.key)
	s.size--
	s.sum -= h.hash
	if h.delivered {
		s.undelivered[at] = true
	} else {
		delete(s.undelivered, at)
	}
}

// expire removes the claims that are older than the TTL.
func (s *store) expire(now time.Time) {
	if now.Sub(s.oldest) < TTL {
		return
	}
	s.oldest = now
	for at, born := range s.evicted {
		if now.Sub(born) >= TTL {
			s.withdraw(at)
		} else if born.Before(s.oldest) {
			s.oldest = born
		}
	}
	for _, from := range s.observers {
		for _, h := range from.claims {
			if now.Sub(h.born) >= TTL {
				s.remove(h)
			} else if h.born.Before(s.oldest) {
				s.oldest = h.born
			}
		}
	}
}

// get returns the claim in a register with its current age.
func (s *store) get(at register, now time.Time) (Claim, bool) {
	from := s.observers[at.observer]
	if from == nil {
		return Claim{}, false
	}
	h := from.claims[at.key]
	if h == nil || now.Sub(h.born) >= TTL {
		return Claim{}, false
	}
	return h.aged(now), true
}

// stands reports whether a claim of our own holds until we withdraw it.
func (h *held) stands() bool { return h.claim.State != Up && !h.once }

func (h *held) aged(now time.Time) Claim {
	c := h.claim
	c.Age = max(now.Sub(h.born), 0)
	return c
}

// claims returns all live claims with their current ages, sorted by observer and Seq.
func (s *store) claims(now time.Time) []Claim {
	all := make([]Claim, 0, s.size)
	for _, from := range s.observers {
		for _, h := range from.claims {
			if now.Sub(h.born) < TTL {
				all = append(all, h.aged(now))
			}
		}
	}
	slices.SortFunc(all, compareClaims)
	return all
}

func compareClaims(a, b Claim) int {
	return cmp.Or(cmp.Compare(a.Observer, b.Observer), cmp.Compare(a.Seq, b.Seq))
}

func (s *store) inOrder(from *observed) []*held {
	return slices.SortedFunc(maps.Values(from.claims), func(a, b *held) int {
		return cmp.Compare(a.claim.Seq, b.claim.Seq)
	})
}

// digest returns a sum over all live claims, 0 if there are none. Stores with the same
// content have the same digest.
func (s *store) digest(now time.Time) uint64 {
	s.expire(now)
	return s.sum
}

func fingerprint(c Claim) uint64 {
	var fixed [17]byte
	fixed[0] = byte(c.State)
	binary.BigEndian.PutUint64(fixed[1:], uint64(c.Observer))
	binary.BigEndian.PutUint64(fixed[9:], c.Seq)
	h := fnv.New64a()
	_, _ = h.Write(fixed[:])
	_, _ = h.Write([]byte(c.Key))
	return h.Sum64()
}

// change is a new state of a peer's register.
type change struct {
	claim     Claim
	withdrawn bool // only the claim's Observer and Key are set
}

// take returns every register of a peer that changed or expired since the last take, once
// and with its current state: removed ones first, then sorted by observer and Seq.
func (s *store) take(now time.Time) []change {
	s.expire(now)
	changes := make([]change, 0, len(s.undelivered))
	for at, told := range s.undelivered {
		c, ok := s.get(at, now)
		switch {
		case ok:
			s.observers[at.observer].claims[at.key].delivered = true
			changes = append(changes, change{claim: c})
		case told:
			changes = append(changes, change{claim: Claim{Observer: at.observer, Key: at.key}, withdrawn: true})
		}
	}
	clear(s.undelivered)
	slices.SortFunc(changes, func(a, b change) int {
		if a.withdrawn != b.withdrawn {
			if a.withdrawn {
				return -1
			}
			return 1
		}
		return cmp.Or(compareClaims(a.claim, b.claim), cmp.Compare(a.claim.Key, b.claim.Key))
	})
	return changes
}
