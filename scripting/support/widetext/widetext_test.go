package widetext

import (
	"regexp"
	"testing"
)

func examples() map[string]Guess {
	return map[string]Guess{
		`{"a":1}`:          {},
		"\uFEFF{}":         {},
		"é":                {},
		"\x00\x00\x00\x05": {},

		"\xFF\xFEa\x00":     {UTF16: LittleEndian, Confirmed: true},
		"\xFE\xFF\x00a":     {UTF16: BigEndian, Confirmed: true},
		"\xFE\xFF":          {UTF16: BigEndian},
		"<\x00a\x00":        {UTF16: LittleEndian, Confirmed: true},
		"a\x00b\x00":        {UTF16: LittleEndian},
		"{\x00}\x00":        {UTF16: LittleEndian, Confirmed: true, MayBeJSON: true},
		"\x00[\x00]":        {UTF16: BigEndian, Confirmed: true, MayBeJSON: true},
		" \x00{\x00}\x00":   {UTF16: LittleEndian, MayBeJSON: true},
		"\uFFFD\uFFFD{\x00": {MayBeJSON: true},

		"[\x00\x00\x00]\x00\x00\x00":    {UTF16: LittleEndian, UTF32JSON: true, MayBeJSON: true},
		"\x00\x00\x00[\x00\x00\x001":    {UTF32JSON: true, MayBeJSON: true},
		"\x00\x00\x00[\x00\x00\x00x":    {MayBeJSON: true},
		"\x00\x00\xFE\xFF\x00\x00\x00{": {UTF32JSON: true},
		"\xFF\xFE\x00\x00{\x00\x00\x00": {UTF16: LittleEndian, Confirmed: true, UTF32JSON: true, MayBeJSON: true},

		"":             {Incomplete: true},
		"\xEF\xBB":     {Incomplete: true},
		"\xFE":         {Incomplete: true},
		"\x00\x00\x00": {Incomplete: true},
	}
}

func TestDetectReadsTheFirstBytesWithoutAllocating(t *testing.T) {
	for body, want := range examples() {
		var got Guess
		if n := testing.AllocsPerRun(10, func() { got = Detect([]byte(body)) }); got != want || n != 0 {
			t.Errorf("%q: got %+v with %v allocations, want %+v", body, got, n, want)
		}
	}
}

func FuzzMayBeJSONFollowsItsGrammar(f *testing.F) {
	grammar := regexp.MustCompile(`^(?:\x00{0,2}\x{fffd}{2})?\x00{0,3}(?:\s\x00{1,3})*[{\[]\x00`)
	for body := range examples() {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if got := Detect(body).MayBeJSON; got != grammar.Match(body) {
			t.Errorf("%q: got %v", body, got)
		}
	})
}
