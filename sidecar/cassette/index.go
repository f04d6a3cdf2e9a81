package cassette

import (
	"slices"
	"strings"
)

// index finds the entries for a request.
type index struct {
	series         map[string][]*entry // by key, in the order of recording
	patterns       []*entry            // those with a pattern
	hasVersion1    bool
	issued         map[int]bool // see entry.issues
	issuedVersion1 map[int]bool
}

func newIndex(entries []*entry) *index {
	x := &index{series: map[string][]*entry{}, issued: map[int]bool{}, issuedVersion1: map[int]bool{}}
	for _, e := range entries {
		x.add(e)
	}
	return x
}

func (x *index) add(e *entry) {
	x.series[e.key] = append(x.series[e.key], e)
	if e.pattern != nil {
		x.patterns = append(x.patterns, e)
	}
	x.hasVersion1 = x.hasVersion1 || e.version1
	for _, number := range e.issues {
		x.issued[number] = true
	}
	for _, length := range e.issuesVersion1 {
		x.issuedVersion1[length] = true
	}
}

// find returns the key of the recorded requests that a request equals, and the form in which it
// does; "" and nil if it is unknown.
func (x *index) find(l *lookup) (key string, as *question) {
	forms := []func() *question{l.asSent, l.asRecorded}
	if x.hasVersion1 {
		forms = append(forms, l.asVersion1)
	}
	for _, form := range forms {
		if key := form().key(); x.series[key] != nil {
			return key, form()
		}
	}
	for _, e := range x.patterns {
		if as = l.asSent(); e.version1 {
			as = l.asVersion1()
		}
		if !x.issuesAll(e.carries) && e.matches(as.text) {
			return e.key, as
		}
	}
	return "", nil
}

// issuesAll reports whether the client gets all these placeholders from responses. They do not
// stand for any value then: /sessions/TOKEN is not /sessions/current.
func (x *index) issuesAll(numbers []int) bool {
	return len(numbers) > 0 && !slices.ContainsFunc(numbers, func(n int) bool { return !x.issued[n] })
}

// matches reports whether a compared text fits the pattern. A credential stands for one value, or
// one segment of the path.
func (e *entry) matches(text string) bool {
	pathEnd := strings.Index(text, partEnd)
	rest, ok := strings.CutPrefix(text, e.pattern[0])
	if !ok {
		return false
	}
	for i, part := range e.pattern[1:] {
		at := strings.Index(rest, part)
		if i == len(e.pattern)-2 {
			at = len(rest) - len(part)
		}
		if at < 0 || !strings.HasPrefix(rest[at:], part) || strings.ContainsAny(rest[:at], partEnd+`"&`) {
			return false
		}
		if inPath := len(text)-len(rest) <= pathEnd; inPath && !e.version1 && (at == 0 || strings.Contains(rest[:at], "/")) {
			return false
		}
		rest = rest[at+len(part):]
	}
	return true
}
