package jsondiff_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
	"outrider/scripting/support/fieldpath"
	"outrider/sidecar/internal/base/jsondiff"
)

func differences(left, right string, ignore ...fieldpath.Path) string {
	var all []string
	for d := range jsondiff.Differences([]byte(left), []byte(right), ignore) {
		all = append(all, fmt.Sprintf("%s:%s/%s", d.Path, []byte(d.Left), []byte(d.Right)))
	}
	return strings.Join(all, " ")
}

func TestJSONIsComparedByValue(t *testing.T) {
	for _, c := range []struct{ left, right, want string }{
		{`{"a":1,"b":[true,null]}`, " {\n\"b\" : [ true , null ], \"a\": 1 }\n", ""},
		{`{"é/":"é/"}`, `{"\u00e9\/":"\u00e9\/"}`, ""},
		{`[100,19.8,0.5]`, `[1e2,19.80,5E-1]`, ""},
		{`{"a":1,"a":2}`, `{"a":2}`, ""},
		{`[9007199254740993,0.10000000000000000001]`, `[9007199254740992,0.1]`, "[]:9007199254740993/9007199254740992 []:0.10000000000000000001/0.1"},
		{`{"items":[{"price":"19.80"}]}`, `{"items":[{"price":1980}]}`, `items[].price:"19.80"/1980`},
		{`{"a":null,"c":1}`, `{"b":{},"c":1}`, "a:null/ b:/{}"},
		{`{"a":[1,2]}`, `{"a":[2,1,3]}`, "a:[1,2]/[2,1,3]"},
		{`true`, `false`, ":true/false"},
	} {
		if got := differences(c.left, c.right); got != c.want {
			t.Errorf("%s and %s: got %q, want %q", c.left, c.right, got, c.want)
		}
	}
}

func TestIgnoredValuesMayDifferOrBeMissing(t *testing.T) {
	meta, ids := fieldpath.Path{{Key: "meta"}}, fieldpath.Path{{Key: "items"}, {Kind: fieldpath.Item}, {Key: "id"}}
	got := differences(`{"meta":{"at":1},"id":1,"items":[{"id":1,"n":1},{"id":2}]}`, `{"id":2,"items":[{"id":"x","n":2},{}]}`, meta, ids)
	if want := "id:1/2 items[].n:1/2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestADifferenceIsFoundAtAnyDepth(t *testing.T) {
	nested := func(value string) string { return strings.Repeat("[", 5000) + value + strings.Repeat("]", 5000) }
	if differences(nested("1"), nested("2")) == "" {
		t.Error("it is not found")
	}
}

// tree is the reference: the standard library's value, with numbers in one notation.
func tree(text string) (value any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&value); err != nil {
		panic(err)
	}
	return normalized(value)
}

func normalized(value any) any {
	switch value := value.(type) {
	case json.Number:
		return json.Number(jsondiff.PlainNumber(string(value)))
	case []any:
		for i := range value {
			value[i] = normalized(value[i])
		}
	case map[string]any:
		for key := range value {
			value[key] = normalized(value[key])
		}
	}
	return value
}

func expectSameVerdictAsATree(t interface{ Fatalf(string, ...any) }, left, right string) {
	if got := differences(left, right); (got == "") != reflect.DeepEqual(tree(left), tree(right)) {
		t.Fatalf("%s and %s: got %q", left, right, got)
	}
}

// texts generates JSON from so few parts that different texts often have the same value.
func texts(depth int) *rapid.Generator[string] {
	scalar := rapid.SampledFrom([]string{"1", "1.0", " 1", "2", `"a"`, `"\u0061"`, `"\"], \\"`, "null"})
	if depth == 0 {
		return scalar
	}
	member := rapid.Custom(func(t *rapid.T) string {
		return rapid.SampledFrom([]string{`"a":`, `"\u0061" :`, `"b":`}).Draw(t, "key") + texts(depth-1).Draw(t, "value")
	})
	enclose := func(part *rapid.Generator[string], brackets string) *rapid.Generator[string] {
		return rapid.Map(rapid.SliceOfN(part, 0, 3), func(all []string) string { return brackets[:1] + strings.Join(all, ",") + brackets[1:] })
	}
	return rapid.OneOf(enclose(member, "{}"), enclose(texts(depth-1), "[]"), scalar)
}

func TestTextsDifferExactlyWhenTheirTreesDo(t *testing.T) {
	seed.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfN(texts(2), 12, 12).Draw(t, "texts")
		for _, left := range all {
			sorted, _ := json.MarshalIndent(tree(left), "", " ")
			for _, right := range append(all, string(sorted)) {
				expectSameVerdictAsATree(t, left, right)
			}
		}
	})
}

func FuzzDifferences(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":"\n"}],"c":1e3}`), []byte(`{"c":1000, "a":[1.0,{"b":"\u000a"}]}`))
	f.Fuzz(func(t *testing.T, left, right []byte) {
		isShallow := bytes.Count(left, []byte("["))+bytes.Count(left, []byte("{")) < 64
		if jsondiff.IsValid(left) && jsondiff.IsValid(right) && isShallow {
			expectSameVerdictAsATree(t, string(left), string(right))
		}
	})
}
