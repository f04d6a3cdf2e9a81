package record

import (
	"strings"
	"sync/atomic"
)

// plainNames remembers the names of headers, or those of cookies, that suggest no credential. A script reads the same few
// names in every call, and judging them was half the cost of a record. The first name to take a place keeps it, so
// names that clients invent cause no steady allocations. Its methods are safe for concurrent use.
type plainNames [128]atomic.Pointer[string]

const longestPlainName = 64 // bytes

// has reports whether a name is plain. Each call must pass the same judge, which runs unless the name is remembered.
// A nil receiver remembers none.
func (p *plainNames) has(name string, suggestsCredential func(name string) bool) bool {
	if p == nil || name == "" || len(name) > longestPlainName {
		return !suggestsCredential(name)
	}
	place := &p[(len(name)*31+int(name[0])*7+int(name[len(name)-1]))%len(p)]
	known := place.Load()
	if known != nil && *known == name {
		return true
	}
	plain := !suggestsCredential(name)
	if plain && known == nil {
		place.Store(new(strings.Clone(name)))
	}
	return plain
}
