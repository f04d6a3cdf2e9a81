package fieldpath_test

import (
	"slices"
	"strings"
	"testing"
	"unicode"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
	"outrider/scripting/support/fieldpath"
)

func TestMalformedPathsAreErrorsThatSayWhatToWrite(t *testing.T) {
	for text, want := range map[string]string{
		"":            "a key is missing",
		"a.":          "a key is missing",
		"a..b":        "a key is missing",
		".a":          "a key is missing",
		"items.[]":    "a key is missing",
		"items[0].id": "write [] for the items",
		"items[*].id": "write [] for the items",
		"items[":      "write [] for the items",
		"['a']":       "a key in double quotes",
		`["a"`:        "a key in double quotes",
		"items[]id":   "a dot is missing",
		"$.items":     "begin with the first key",
		"/items/0":    "begin with the first key",
		"*At":         "one whole key",
		"**.id":       "one whole key",
		"a, b":        `list each path by itself, and write a key with such characters as ["a, b"]`,
	} {
		if _, err := fieldpath.Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestAPathMatchesOnlyThePlacesThatItNames(t *testing.T) {
	place := fieldpath.Path{{Key: "a.b"}, {Kind: fieldpath.Item, Index: 3}, {Key: "$id"}}
	for text, want := range map[string]bool{
		`["a.b"][].$id`: true, `*[].$id`: true, `*.*.*`: true, `["a.b"][]["$id"]`: true,
		`a.b[].$id`: false, `["a.b"].3.$id`: false, `["a.b"][]`: false, `*.*.id`: false, `["a.b"][""].$id`: false,
	} {
		if path, err := fieldpath.Parse(text); err != nil || path.Matches(place) != want {
			t.Errorf("%s: %v, want %v", text, err, want)
		}
	}
}

func expectRoundTrip(t interface{ Fatalf(string, ...any) }, path fieldpath.Path) {
	text := path.String()
	if again, err := fieldpath.Parse(text); err != nil || !slices.Equal(again, path) || strings.ContainsFunc(text, unicode.IsControl) {
		t.Fatalf("%+v is written as %q, and read as %+v, %v", []fieldpath.Step(path), text, []fieldpath.Step(again), err)
	}
}

func TestEveryPathIsReadAsItWasWritten(t *testing.T) {
	key := rapid.OneOf(rapid.String(), rapid.StringMatching(`[a$/*.\[\]" ]{0,3}`))
	step := rapid.OneOf(rapid.Just(fieldpath.Step{Kind: fieldpath.Item}), rapid.Just(fieldpath.Step{Kind: fieldpath.Any}),
		rapid.Map(key, func(key string) fieldpath.Step { return fieldpath.Step{Key: key} }))
	seed.Check(t, func(t *rapid.T) {
		for _, path := range rapid.SliceOfN(rapid.SliceOfN(step, 1, 4), 20, 20).Draw(t, "paths") {
			expectRoundTrip(t, path)
		}
	})
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{"items[].id", `["a\n"].*`, "[][]", "[]]", "\xff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if path, err := fieldpath.Parse(text); err == nil {
			expectRoundTrip(t, path)
		}
	})
}
