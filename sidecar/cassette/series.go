package cassette

import (
	"errors"
	"maps"
	"slices"
)

// progress says how far the tests have come in each series of equal requests. It knows entries by
// their text, so it stays valid when the rules for matching change.
type progress struct {
	recorded map[digest]bool // since the sidecar has started
	recent   map[digest]bool // recorded since the last rewind or pause
	answered map[digest]int  // played or recorded since the last rewind; a file may repeat an entry
}

func newProgress() progress { return progress{map[digest]bool{}, map[digest]bool{}, map[digest]int{}} }

func (p progress) clone() progress {
	return progress{maps.Clone(p.recorded), maps.Clone(p.recent), maps.Clone(p.answered)}
}

func (p progress) add(e *entry) {
	p.recorded[e.digest], p.recent[e.digest] = true, true
	p.answered[e.digest]++
}

// advance returns the first entry that has not answered yet, and counts it; nil if all have.
func (p progress) advance(series []*entry) *entry {
	passed := map[digest]int{}
	for _, e := range series {
		if passed[e.digest]++; passed[e.digest] > p.answered[e.digest] {
			p.answered[e.digest]++
			return e
		}
	}
	return nil
}

// repeats counts the recent entries of a series.
func (p progress) repeats(series []*entry) int {
	return len(only(series, func(e *entry) bool { return p.recent[e.digest] }))
}

// seriesFor returns the entries that equal a request and suit it best. The caller holds mu.
func (c *Cassette) seriesFor(l *lookup) []*entry {
	key, as := c.index.find(l)
	if as == nil {
		return nil
	}
	cached := l.request.cachedVersion()
	series := only(c.index.series[key], func(e *entry) bool { return !e.notModified || e.cached == cached })
	if slices.ContainsFunc(series, func(e *entry) bool { return e.notModified }) {
		series = only(series, func(e *entry) bool { return e.cached == cached })
	}
	series = prefer(series, func(e *entry) bool { return !e.foreign })
	series = prefer(series, func(e *entry) bool {
		return !errors.Is(e.problem, errNoResponse) && (cached != "" || !errors.Is(e.problem, errNotModified))
	})
	authorized := c.rules.isAuthorized(l.request)
	series = prefer(preferTraits(series, as), func(e *entry) bool { return e.authorized == authorized })
	return c.rules.preferLogin(series, l)
}

// isAuthorized reports whether a request has an Authorization field that is not ignored. Cookies do
// not count, because clients drop those that have expired since the recording.
func (r *rules) isAuthorized(request *Request) bool {
	return valueOf(request.Header, "Authorization") != "" && !r.names.Ignores("Authorization")
}

func preferTraits(series []*entry, asked *question) []*entry {
	var traits []string
	for _, e := range series {
		if len(e.traits) > len(traits) && shared(e.traits, asked.traits) == len(e.traits) {
			traits = e.traits
		}
	}
	return prefer(series, func(e *entry) bool { return slices.Equal(e.traits, traits) })
}

// preferLogin returns the entries that were recorded with the same issued credentials as a request
// has, and those with credentials of unknown origin.
func (r *rules) preferLogin(series []*entry, l *lookup) []*entry {
	most := 0
	for _, e := range series {
		if len(e.credentials) > 0 {
			most = max(most, shared(l.login(), e.credentials))
		}
	}
	return only(series, func(e *entry) bool {
		return most == 0 || shared(l.login(), e.credentials) == most || len(e.credentials) > 0 && len(r.vault.Issued(e.credentials)) == 0
	})
}

// shared counts the items of a that b has, too.
func shared[T comparable](a, b []T) (n int) {
	for _, item := range a {
		if slices.Contains(b, item) {
			n++
		}
	}
	return n
}

// prefer returns the entries that are good, or all if none is.
func prefer(all []*entry, good func(*entry) bool) []*entry {
	if best := only(all, good); len(best) > 0 {
		return best
	}
	return all
}

func only(all []*entry, good func(*entry) bool) []*entry {
	return slices.DeleteFunc(slices.Clone(all), func(e *entry) bool { return !good(e) })
}
