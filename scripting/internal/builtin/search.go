package builtin

import (
	"github.com/dop251/goja"

	"outrider/scripting/internal/chars"
	"outrider/scripting/internal/jsvalue"
)

// installSearches makes the methods of regular expressions tell the host of a search that may be slow. The
// engine backtracks for patterns that need it, from a position other than 0, and for all matches in a text
// beyond ASCII. Package rewrite does the same for exec.
func (r *Realm) installSearches() {
	proto := r.Prototype("RegExp")
	r.regexpPrototype = proto
	watch := func(original goja.Value, before func(goja.FunctionCall)) goja.Value {
		search := original.Export().(jsvalue.Native)
		f := r.Function(original.(*goja.Object).Get("name").String(), func(call goja.FunctionCall) goja.Value {
			r.notePattern(call.This)
			before(call)
			return search(call)
		})
		jsvalue.Must(f.DefineDataProperty("length", original.(*goja.Object).Get("length"), goja.FLAG_FALSE, goja.FLAG_TRUE, goja.FLAG_FALSE))
		return f
	}
	first := func(call goja.FunctionCall) { r.noteSubject(call.Argument(0), false) }
	all := func(call goja.FunctionCall) {
		r.noteSubject(call.Argument(0), true)
		r.checkMatches(call.This, call.Argument(0))
	}
	ifGlobal := func(call goja.FunctionCall) {
		r.noteSubject(call.Argument(0), r.searches.Resume)
		if textLength(call.Argument(0)) > maxMatches && hasFlag(call.This, "global") { // the flag costs more to read
			r.checkMatches(call.This, call.Argument(0))
		}
	}
	r.redefine(proto, "test", watch(proto.Get("test"), first))
	for symbol, before := range map[*goja.Symbol]func(goja.FunctionCall){
		goja.SymSearch: first, goja.SymMatch: ifGlobal, goja.SymReplace: ifGlobal, goja.SymSplit: all,
		goja.SymMatchAll: func(goja.FunctionCall) { r.host.Backtrack() },
	} {
		jsvalue.Must(proto.DefineDataPropertySymbol(symbol, watch(proto.GetSymbol(symbol), before), goja.FLAG_TRUE, goja.FLAG_TRUE, goja.FLAG_FALSE))
	}
}

// notePattern is called before a search with a value that may be a regular expression.
func (r *Realm) notePattern(v goja.Value) {
	pattern, ok := v.(*goja.Object)
	if !ok || pattern.ClassName() != "RegExp" {
		return
	}
	if r.searches.Backtrack || pattern.Prototype() != r.regexpPrototype { // a subclass searches by exec
		r.host.Backtrack()
	}
	if !r.searches.Resume {
		return
	}
	position := pattern.Get("lastIndex")
	if _, noted := r.lastIndexes[pattern]; !noted {
		if r.lastIndexes == nil {
			r.lastIndexes = make(map[*goja.Object]goja.Value)
		}
		r.lastIndexes[pattern] = position
	}
	if !position.StrictEquals(r.JS.ToValue(0)) {
		r.host.Backtrack()
	}
}

// noteSubject is called with the text of a search; all is set if it may look for all matches.
func (r *Realm) noteSubject(v goja.Value, all bool) {
	_, isObject := v.(*goja.Object) // its text is not known yet
	switch text, isText := v.(goja.String); {
	case all && (isObject || isText && !chars.IsASCII(text.String())):
		r.host.Backtrack()
	case isObject || isText && text.Length() > shortWork:
		r.host.Long()
	}
}

// A constantPattern is a regular expression of the top level whose lastIndex may change without notePattern.
type constantPattern struct {
	pattern  *goja.Object
	position goja.Value // at the end of the top level
}

func (r *Realm) noteCreated(v goja.Value) {
	if pattern, ok := v.(*goja.Object); ok && !r.pastTopLevel && r.searches.Resume && pattern.ClassName() == "RegExp" {
		r.constants = append(r.constants, constantPattern{pattern: pattern})
	}
}

// maxKeptPatterns is the size up to which the table of patterns is used for the next run too.
const maxKeptPatterns = 64

// RewindPatterns is called after the top level and after each run. It gives each regular expression the
// lastIndex that it had before. Otherwise a constant with the flag g would miss a match because an earlier run
// has found one.
func (r *Realm) RewindPatterns() {
	for pattern, position := range r.lastIndexes {
		rewind(pattern, position)
	}
	if len(r.lastIndexes) > maxKeptPatterns {
		r.lastIndexes = nil
	}
	clear(r.lastIndexes)
	for i, c := range r.constants {
		if r.pastTopLevel {
			rewind(c.pattern, c.position)
		} else {
			r.constants[i].position = c.pattern.Get("lastIndex")
		}
	}
	r.pastTopLevel = true
}

func rewind(pattern *goja.Object, position goja.Value) {
	if !pattern.Get("lastIndex").SameAs(position) {
		_ = pattern.Set("lastIndex", position) // fails only if the script has frozen it
	}
}
