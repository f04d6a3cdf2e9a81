package srcfile

import (
	"testing"
	"unicode/utf8"
)

const mapOfTwo = `{"version":3,"sources":["lib/a.ts","route.ts"],"sourcesContent":["export const ü = '😀'; ü()","ü();\n😀"],"names":[],"mappings":"AAAO,MAAM,IAAI;ACAjB,GAAG;AACH"}`

func TestSourceMapPositionsCountCharacters(t *testing.T) {
	o, err := newSourceMap([]byte(mapOfTwo))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		line, units int
		want        string
		text        string
	}{
		{1, 0, "lib/a.ts:1:8", "export const ü = '😀'; ü()"},
		{2, 0, "route.ts:1:1", "ü();"},
		{3, 0, "route.ts:2:1", "😀"},
		{2, 2, "route.ts:1:1", "ü();"},
		{9, 0, ":0:0", ""},
	} {
		at := o.position(c.line, c.units)
		if at.String() != c.want || at.Line > 0 && o.line(at) != c.text {
			t.Errorf("%d:%d came from %s, %q; want %s, %q", c.line, c.units, at, o.line(at), c.want, c.text)
		}
	}
}

// Source maps can come from a state directory that was modified.
func FuzzSourceMap(f *testing.F) {
	f.Add(mapOfTwo, "a\nü", 2, 1)
	f.Add(`{"version":3,"sources":["a"],"sourcesContent":["a"],"mappings":"AAAA;;gggggggggggggB"}`, "a", 3, 0)
	f.Add(`{"version":3,"sources":["a"],"sourcesContent":["a"],"mappings":"A,CAAA,CADA"}`, "", 1, 1)
	f.Add(`{"version":3,"sources":[],"sourcesContent":[],"mappings":"AAAA"}`, "", 1, 0) // a source that is not there
	f.Fuzz(func(t *testing.T, text, code string, line, units int) {
		s, err := New(Source{Name: "route.js", Code: []byte(code), Map: []byte(text)}, nil)
		if err != nil || s.sourceMap == nil {
			return
		}
		at := s.sourceMap.position(line, units)
		if at.Line < 0 || at.Column < 0 {
			t.Errorf("%v", at)
		}
		if message := s.ErrorAt(at, "x").Error(); utf8.ValidString(text) && message == "" {
			t.Error("no message")
		}
	})
}
