package yamltext

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
)

// value returns the content of a YAML text as JSON.
func value(t *testing.T, text string) string {
	t.Helper()
	file, err := parser.Parse(Tokenize(text), 0)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	var v any
	if err := yaml.NodeToValue(file.Docs[0].Body, &v); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	out, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

func TestAddressesInFlowStyleAreScalars(t *testing.T) {
	for text, want := range map[string]string{
		`{ b: [app-a:8080, app-b:8080] }`:                 `{"b":["app-a:8080","app-b:8080"]}`,
		`{ b: [app:8080] }`:                               `{"b":["app:8080"]}`,
		`{ b: [http://app-a:8080, "c:1", 10.0.0.1:80] }`:  `{"b":["http://app-a:8080","c:1","10.0.0.1:80"]}`,
		`{ b: [8080:80, 127.0.0.1:8080:80, ::1, a:b:c] }`: `{"b":["8080:80","127.0.0.1:8080:80","::1","a:b:c"]}`,
		"{ b: [\n  app:80, # one\n  &x app:81,\n  *x ] }": `{"b":["app:80","app:81","app:81"]}`,
		`{ b: [{ address: a:80, weight: 2 }, b:80] }`:     `{"b":[{"address":"a:80","weight":2},"b:80"]}`,
		`{ b: [[a:1], { c: [d:2] }], e: f:3 }`:            `{"b":[["a:1"],{"c":["d:2"]}],"e":"f:3"}`,
		`{ b: [true:1, null:2, 1.5:3, 0x10:4] }`:          `{"b":["true:1","null:2","1.5:3","0x10:4"]}`,
		`{ b: [a: 1, "c":2, d: e:3] }`:                    `{"b":[{"a":1},{"c":2},{"d":"e:3"}]}`,
		`{type:http, b: [{type:tcp}]}`:                    `{"b":[{"type":"tcp"}],"type":"http"}`,
		`{ b: [ä:80, 世界:81] }`:                            `{"b":["ä:80","世界:81"]}`,
		"a:\n  b: [app:80]\n  c: { d: [e:1] }\nf: x:2\n":  `{"a":{"b":["app:80"],"c":{"d":["e:1"]}},"f":"x:2"}`,
		`[]`: `[]`, `[a:1]`: `["a:1"]`,
		"- { to: [one:1] }\n- [two:2]\n- three:3\n- a: b\n": `[{"to":["one:1"]},["two:2"],"three:3",{"a":"b"}]`,
	} {
		if got := value(t, text); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// FuzzTokenize checks that no text is lost, and that text without lists in brackets is unchanged.
func FuzzTokenize(f *testing.F) {
	for _, text := range []string{"{ b: [app:8080] }", "a: [b, {c: [d:1]}]", "x: ]:[:{a:}", "{[::,:]:a}", "a: 'b'", "- |\n  x:1\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if len(text) > 1000 {
			return // the library takes quadratic time
		}
		got, want := Tokenize(text), lexer.Tokenize(text)
		var a, b strings.Builder
		for _, one := range got {
			a.WriteString(one.Origin)
		}
		for _, one := range want {
			b.WriteString(one.Origin)
		}
		if a.String() != b.String() || !strings.Contains(text, "[") && len(got) != len(want) {
			t.Errorf("%q becomes %q", b.String(), a.String())
		}
	})
}
