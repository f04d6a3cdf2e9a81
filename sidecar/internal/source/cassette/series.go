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

	callers  map[digest]caller   // the first that an entry has answered, with its real keys
	standIns map[string][]string // the values that have taken the place of these placeholders; see bind
	claims   map[string]bool     // the requests and callers that have chosen the entries that they replace
	claimed  map[digest]string   // those entries
}

func newProgress() progress {
	return progress{map[digest]bool{}, map[digest]bool{}, map[digest]int{}, map[digest]caller{}, map[string][]string{}, map[string]bool{}, map[digest]string{}}
}

func (p progress) clone() progress {
	return progress{maps.Clone(p.recorded), maps.Clone(p.recent), maps.Clone(p.answered), map[digest]caller{}, maps.Clone(p.standIns), maps.Clone(p.claims), maps.Clone(p.claimed)}
}

func (p progress) add(e *entry) {
	p.recorded[e.digest], p.recent[e.digest] = true, true
	p.answered[e.digest]++
}

func (p progress) hasRecorded(e *entry) bool { return p.recorded[e.digest] }

// next returns the first entry that has not answered yet; nil if all have.
func (p progress) next(series []*entry) *entry {
	passed := map[digest]int{}
	for _, e := range series {
		if passed[e.digest]++; passed[e.digest] > p.answered[e.digest] {
			return e
		}
	}
	return nil
}

// advance is next, and counts the entry as answered.
func (p progress) advance(series []*entry) *entry {
	e := p.next(series)
	if e != nil {
		p.answered[e.digest]++
	}
	return e
}

// repeats counts the recent entries of a series.
func (p progress) repeats(series []*entry) int {
	return len(only(series, func(e *entry) bool { return p.recent[e.digest] }))
}

// seriesFor returns the entries that may answer a request and suit it best. The caller holds mu.
func (c *Cassette) seriesFor(l *lookup) []*entry {
	for series, as := range c.candidates(l) {
		series = only(series, func(e *entry) bool { return e.isOlder() || !c.hasOtherValues(e, l) && c.otherCaller(e, l) == "" })
		if series = c.rules.mostSuitable(series, as.traits, l); len(series) > 0 {
			return prefer(series, func(e *entry) bool { return e.isOlder() || len(c.otherKeys(e, l)) == 0 })
		}
	}
	return nil
}

// mostSuitable chooses among the entries that equal a request, which has these traits.
func (r *rules) mostSuitable(series []*entry, traits []string, l *lookup) []*entry {
	isVariant := func(e *entry) bool { return r.otherVariant(e, l.request) == "" }
	series = r.preferCaller(preferTraits(preferPlayable(series, l.request.cachedVersion()), traits), l)
	series = only(series, func(e *entry) bool { return e.answersAnyVariant() || isVariant(e) })
	return prefer(prefer(series, isVariant), func(e *entry) bool { return len(r.differing(e, l.request)) == 0 })
}

// preferPlayable returns the entries that suit a client with this cached version.
func preferPlayable(series []*entry, cached string) []*entry {
	series = only(series, func(e *entry) bool { return !e.notModified || e.cached == cached })
	if slices.ContainsFunc(series, func(e *entry) bool { return e.notModified }) {
		series = only(series, func(e *entry) bool { return e.cached == cached })
	}
	series = prefer(series, func(e *entry) bool { return !e.foreign })
	return prefer(series, func(e *entry) bool {
		return !errors.Is(e.problem, errNoResponse) && (cached != "" || !errors.Is(e.problem, errNotModified))
	})
}

func preferTraits(series []*entry, asked []string) []*entry {
	var traits []string
	for _, e := range series {
		if len(e.traits) > len(traits) && shared(e.traits, asked) == len(e.traits) {
			traits = e.traits
		}
	}
	return prefer(series, func(e *entry) bool { return slices.Equal(e.traits, traits) })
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
