package jsvalue

import (
	"slices"
	"strings"
	"testing"

	"github.com/dop251/goja"
	"pgregory.net/rapid"
)

func TestKeysAreThoseOfTheEngine(t *testing.T) {
	objects := rapid.SampledFrom([]string{
		"{}", "{ b: 1, a: 2 }", "Object.create(null)", "Object.create({ a: 1 })", "new (class { z = 1; #y = 2 })()",
		`JSON.parse('{"z":1}')`, "new Proxy({ z: 1 }, {})", "new Map()", "Promise.resolve()", "new Uint8Array(2)",
	})
	names := rapid.SampledFrom([]string{"'a'", "'b'", "'X-Name'", "'aé'", "'7'", "'0'", "''", "'__proto__'", "Symbol()"})
	values := rapid.SampledFrom([]string{"'x'", "'é'", "1", "0.5", "1n", "true", "null", "undefined", "{}", "Symbol()"})
	changes := rapid.SampledFrom([]string{
		"o[NAME] = VALUE", "delete o[NAME]", "Object.freeze(o)", "for (const key in o) break",
		"Reflect.defineProperty(o, NAME, { value: VALUE, enumerable: false, configurable: true })",
		"Reflect.defineProperty(o, NAME, { get: () => (VALUE), enumerable: true, configurable: true })",
	})
	rapid.Check(t, func(t *rapid.T) {
		code := "var o = " + objects.Draw(t, "object")
		for range 6 {
			change := strings.NewReplacer("NAME", names.Draw(t, "name"), "VALUE", values.Draw(t, "value")).Replace(changes.Draw(t, "change"))
			code += "; try { " + change + " } catch {}"
			o := MustValue(goja.New().RunString(code + "; o")).(*goja.Object)
			if got, want := keysOf(o), o.Keys(); !slices.Equal(got, want) {
				t.Fatalf("%s: got %q, want %q", code, got, want)
			}
		}
	})
}

func TestLayoutFitsThisVersionOfTheEngine(t *testing.T) {
	o := MustValue(goja.New().RunString("({ text: 'a', table: {}, number: 1, none: null })")).(*goja.Object)
	if _, ok := engineLayout.keys(o); !ok {
		t.Error("goja's objects have other fields now, so decisions are read more slowly: update findLayout")
	}
	if keys, ok := new(layout).keys(o); ok {
		t.Errorf("an unknown layout found the keys %q", keys)
	}
}
