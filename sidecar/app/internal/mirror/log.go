package mirror

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"sync"

	"outrider/scripting/support/fieldpath"
	"outrider/scripting/support/secret"
	"outrider/scripting/support/spelling"
	"outrider/sidecar/admin/match"
	"outrider/sidecar/internal/base/jsondiff"
	"outrider/sidecar/internal/wire/bodydiff"
)

// Log remembers what became of the last copies of all mirrors, and decides what their reports may show.
type Log struct {
	Disclosure

	mu   sync.Mutex // guards the fields below
	next int
	all  []entry
}

// Disclosure says what reports may show of users' data. Any goroutine calls its functions, which must not block.
type Disclosure struct {
	// Mask hides the secrets of the script in a text.
	Mask func(string) string
	// KeepsBodies reports whether the request history does. Only then are values from a body shown.
	KeepsBodies func() bool
}

type entry struct {
	uid    uint64
	result string
}

const maxEntries = 1000

func (l *Log) add(uid uint64, result string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.all) < maxEntries {
		l.all = append(l.all, entry{uid, result})
		return
	}
	l.all[l.next] = entry{uid, result}
	l.next = (l.next + 1) % maxEntries
}

// Result describes the copy of a request, by the request's UID; "" if it is not known.
func (l *Log) Result(uid uint64) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.all, func(e entry) bool { return e.uid == uid }); i >= 0 {
		return l.Mask(l.all[i].result)
	}
	return ""
}

func (l *Log) maskAll(texts []string) (masked []string) {
	for _, text := range texts {
		masked = append(masked, l.Mask(text))
	}
	return masked
}

// example returns the values of a difference, such as `"19.80", but 1980`; "" if they must not be shown.
func (l *Log) example(d *bodydiff.Difference) string {
	isSecret := func(step fieldpath.Step) bool { return secret.MayHold(step.Key) }
	switch {
	case !l.KeepsBodies(), slices.ContainsFunc(d.Values.Path, isSecret):
		return ""
	case d.Values.Left == nil && d.Values.Right == nil:
		return fmt.Sprintf("differs after %s", spelling.Count(d.Offset, "byte"))
	}
	return l.show(d.Values.Left, d.Left) + ", but " + l.show(d.Values.Right, d.Right)
}

// show returns a value for people. An object or a list may have secrets inside, so it is only described.
func (l *Log) show(value jsontext.Value, is bodydiff.Type) string {
	switch is {
	case bodydiff.List:
		return spelling.Count(jsondiff.Length(value), "item")
	case bodydiff.Object, bodydiff.Missing:
		return string(is)
	case bodydiff.Text:
		text, _ := match.Text(value)
		return fmt.Sprintf("%.*q", maxShown, l.Mask(secret.HideTokens(text)))
	default:
		return fmt.Sprintf("%.*s", maxShown, l.Mask(string(value)))
	}
}
