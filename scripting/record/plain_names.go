package record

import (
	"strings"
	"sync/atomic"

	"outrider/scripting/support/secret"
)

// plainNames remembers names that suggest no credential, as a header or as a cookie. A script reads the same few
// names in every call, and judging them was half the cost of a record. The first name to take a place keeps it, so
// names that clients invent cause no steady allocations. Its methods are safe for concurrent use.
type plainNames [128]atomic.Pointer[string]

const longestPlainName = 64 // bytes

// has reports whether a name is plain. A nil receiver judges it each time.
func (p *plainNames) has(name string) bool {
	if p == nil || name == "" || len(name) > longestPlainName {
		return isPlain(name)
	}
	place := &p[(len(name)*31+int(name[0])*7+int(name[len(name)-1]))%len(p)]
	known := place.Load()
	if known != nil && *known == name {
		return true
	}
	plain := isPlain(name)
	if plain && known == nil {
		place.Store(new(strings.Clone(name)))
	}
	return plain
}

func isPlain(name string) bool { return !secret.Suspect(name) && !secret.Names{}.Cookie(name, "") }
