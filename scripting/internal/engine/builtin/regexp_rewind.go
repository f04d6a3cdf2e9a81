package builtin

import (
	"weak"

	"github.com/dop251/goja"
)

// maxKeptPatterns is the size up to which the table of patterns is used for the next run too.
const maxKeptPatterns = 64

// RewindPatterns is called after the top level and after each run. It gives each regular expression the
// lastIndex that it had before. Otherwise a constant with the flag g would miss a match because an earlier run
// has found one.
func (r *Realm) RewindPatterns() {
	s := &r.regexps
	s.searcher.Release()
	s.pastTopLevel = true
	if len(s.lastIndexes) == 0 {
		return
	}
	for pointer, position := range s.lastIndexes {
		if object := pointer.Value(); object != nil {
			_ = object.Set("lastIndex", position) // fails only if the script has frozen it
		}
	}
	if len(s.lastIndexes) > maxKeptPatterns {
		s.lastIndexes = make(map[weak.Pointer[goja.Object]]goja.Value)
	}
	clear(s.lastIndexes)
}

func (r *regexps) setLastIndex(re jsRegExp, position int) {
	value := r.JS.ToValue(position)
	if !re.object.Get("lastIndex").SameAs(value) {
		r.noteLastIndex(re.object)
	}
	passes(re.object.Set("lastIndex", value)) // throws for a frozen object, also if the value stays
}

// beforeLastIndex is [rewrite.LastIndex]. A position that the top level assigns is the one where runs begin.
func (r *regexps) beforeLastIndex(v goja.Value) goja.Value {
	if re, ok := r.regexpOf(v); ok && r.pastTopLevel {
		r.noteLastIndex(re.object)
	}
	return v
}

func (r *regexps) noteLastIndex(object *goja.Object) {
	pointer := weak.Make(object) // a literal in a loop makes a new object each time
	if _, noted := r.lastIndexes[pointer]; !noted {
		r.lastIndexes[pointer] = object.Get("lastIndex")
	}
}
