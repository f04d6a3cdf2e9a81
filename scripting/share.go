package scripting

import (
	"crypto/sha256"
	"maps"
	"sync"
	"weak"
)

// The same code and the same data are often loaded several times at once: as the active version, its fallback, and
// the version after an edit of the other file, and for tests. They never change, so the process keeps one copy.
//
//nolint:gochecknoglobals // like package unique, they change no result
var (
	sharedCode shared[compiled]
	sharedData shared[parsedData]
)

// shared finds immutable values by the hash of their inputs, for as long as something else refers to them.
type shared[T any] struct {
	mu     sync.Mutex
	values map[shareKey]weak.Pointer[T]
}

type shareKey [sha256.Size]byte

func keyOf(inputs ...[]byte) shareKey {
	all := sha256.New()
	for _, input := range inputs {
		one := sha256.Sum256(input)
		all.Write(one[:])
	}
	return shareKey(all.Sum(nil))
}

// load returns the value of a key, and creates it if there is none.
func (s *shared[T]) load(key shareKey, create func() (*T, error)) (*T, error) {
	s.mu.Lock()
	value := s.values[key].Value()
	s.mu.Unlock()
	if value != nil {
		return value, nil
	}
	value, err := create()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.values == nil {
		s.values = make(map[shareKey]weak.Pointer[T])
	}
	maps.DeleteFunc(s.values, func(_ shareKey, p weak.Pointer[T]) bool { return p.Value() == nil })
	s.values[key] = weak.Make(value)
	return value, nil
}
