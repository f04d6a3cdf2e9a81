package scripting

import (
	goruntime "runtime"
	"strings"
	"testing"
	"weak"
)

func TestScriptsShareEqualCodeAndEqualData(t *testing.T) {
	const code = "function route(req, ctx) { return ctx.data.shared }"
	withData := func(text string) func(*Options) { return func(o *Options) { o.Data = []byte(text) } }
	first := load(t, code, withData(`{"shared": "one"}`))
	if s := load(t, code, withData(`{"shared": "two"}`)); s.compiled != first.compiled || s.parsedData == first.parsedData {
		t.Error("an edit of the data must share the code, and only that")
	}
	if s := load(t, code+";", withData(`{"shared": "one"}`)); s.compiled == first.compiled || s.parsedData != first.parsedData {
		t.Error("an edit of the code must share the data, and only that")
	}
	for name, change := range map[string]func(*Options){
		"Guard":        func(o *Options) { o.Guard = true },
		"Backtracking": func(o *Options) { o.Backtracking = true },
		"TraceReturns": func(o *Options) { o.TraceReturns = true },
		"Secrets":      func(o *Options) { o.Secrets = []string{"KEY"} },
	} {
		if load(t, code, change).compiled == first.compiled {
			t.Errorf("code is shared in spite of %s", name)
		}
	}
}

func TestSharingKeepsNothingAlive(t *testing.T) {
	var all shared[strings.Builder]
	create := func() (*strings.Builder, error) { return new(strings.Builder), nil }
	value, _ := all.load(keyOf([]byte("first")), create)
	first := weak.Make(value)
	goruntime.GC()
	_, _ = all.load(keyOf([]byte("second")), create)
	if first.Value() != nil || len(all.values) != 1 {
		t.Errorf("got %v and %d entries", first.Value(), len(all.values))
	}
}
