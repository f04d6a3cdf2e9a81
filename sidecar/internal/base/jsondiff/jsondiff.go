// Package jsondiff compares JSON by value: the order of keys, white space, escapes and the notation of numbers do
// not count. It works on the text, because a tree would take many times its memory.
package jsondiff

import (
	"bytes"
	"encoding/json/jsontext"
	"iter"
	"math/big"
	"slices"
	"strings"

	"outrider/scripting/support/fieldpath"
)

// A Difference is a place at which two values differ. Of lists with different lengths, only the lists are reported.
type Difference struct {
	Path        fieldpath.Path // Path is valid only until the next difference.
	Left, Right jsontext.Value // One of them is nil if only the other has the key.
}

// maxDepth bounds the work, since each level reads its text again. Deeper values are compared as text.
const maxDepth = 64

// IsValid reports whether a text is one JSON value. Of repeated keys the last one counts, as in JavaScript.
func IsValid(text []byte) bool {
	return jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true))
}

// Differences yields the differences between two valid texts, with keys in sorted order. It leaves out
// the values that a path of ignore names.
func Differences(left, right []byte, ignore []fieldpath.Path) iter.Seq[Difference] {
	return func(yield func(Difference) bool) {
		w := walk{ignore: ignore, yield: yield}
		w.values(bytes.TrimSpace(left), bytes.TrimSpace(right))
	}
}

// A walk visits two values together. Its methods report false when the caller wants no further difference.
type walk struct {
	ignore  []fieldpath.Path
	yield   func(Difference) bool
	path    fieldpath.Path
	members [maxDepth]struct{ left, right []member } // Each level reuses its own.
}

func (w *walk) values(left, right jsontext.Value) bool {
	switch kind := left.Kind(); {
	case bytes.Equal(left, right), w.isIgnored():
		return true
	case kind != right.Kind(), len(w.path) == maxDepth:
	case kind == jsontext.KindBeginObject:
		return w.objects(left, right)
	case kind == jsontext.KindBeginArray && Length(left) == Length(right):
		return w.lists(left, right)
	case kind == jsontext.KindString && bytes.Equal(unquote(left), unquote(right)):
		return true
	case kind == jsontext.KindNumber && PlainNumber(string(left)) == PlainNumber(string(right)):
		return true
	}
	return w.yield(Difference{w.path, left, right})
}

func (w *walk) isIgnored() bool {
	return slices.ContainsFunc(w.ignore, func(p fieldpath.Path) bool { return p.Matches(w.path) })
}

func (w *walk) objects(left, right jsontext.Value) bool {
	level := &w.members[len(w.path)]
	level.left, level.right = sortedMembers(level.left, left), sortedMembers(level.right, right)
	for lefts, rights := level.left, level.right; len(lefts) > 0 || len(rights) > 0; {
		var key []byte
		var one, other jsontext.Value
		order := compareFirst(lefts, rights)
		if order <= 0 {
			key, one, lefts = lefts[0].key, lefts[0].value, lefts[1:]
		}
		if order >= 0 {
			key, other, rights = rights[0].key, rights[0].value, rights[1:]
		}
		if !bytes.Equal(one, other) && !w.descend(fieldpath.Step{Key: string(key)}, one, other) {
			return false
		}
	}
	return true
}

// compareFirst orders the first keys of two lists. An empty list comes last.
func compareFirst(lefts, rights []member) int {
	if len(lefts) == 0 || len(rights) == 0 {
		return len(rights) - len(lefts)
	}
	return bytes.Compare(lefts[0].key, rights[0].key)
}

func (w *walk) lists(left, right jsontext.Value) bool {
	l, r := inside(left), inside(right)
	for i, item := 0, l.next(); item != nil; i, item = i+1, l.next() {
		if !w.descend(fieldpath.Step{Kind: fieldpath.Item, Index: i}, item, r.next()) {
			return false
		}
	}
	return true
}

func (w *walk) descend(step fieldpath.Step, left, right jsontext.Value) bool {
	w.path = append(w.path, step)
	more := w.values(left, right)
	w.path = w.path[:len(w.path)-1]
	return more
}

// Length returns the number of items in a valid list.
func Length(list jsontext.Value) (items int) {
	for r := inside(list); r.next() != nil; {
		items++
	}
	return items
}

// PlainNumber returns 100 for the JSON numbers 1e2 and 100.0, and keeps all digits. A huge number stays as it is written.
func PlainNumber(n string) string {
	const digits, exponentDigits = 200, 2
	_, exponent, _ := strings.Cut(strings.ToLower(n), "e")
	if !strings.ContainsAny(n, ".eE") || len(n) > digits || len(strings.TrimLeft(exponent, "+-0")) > exponentDigits {
		return n
	}
	exact, _ := new(big.Rat).SetString(n) // it is valid JSON
	places, _ := exact.FloatPrec()
	return exact.FloatString(places)
}
