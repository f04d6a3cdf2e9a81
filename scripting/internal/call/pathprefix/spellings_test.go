package pathprefix

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

func TestRespell(t *testing.T) {
	s := NewSpellings([]string{"/", "/admin/", "/admin/", "/api", "/keys", "/Shop", "/About", "/about", "/a@b"}, []string{"ops", "api"})
	for sent, want := range map[string]string{
		"/ADMIN/X": "/admin/X", "/admin;v=1/x": "/admin/x", "/%61dmin/": "/admin/", "/a%40b": "/a@b", "/shop/1": "/Shop/1", "/APIs": "/apis",
		"/ABOUT": "/About /about", "/en/Admin/": "/en/admin/",
		"/OPS/1": "/ops/1", "/OPS1": "", "/API/ADMIN/KEYS": "/api/ADMIN/KEYS /API/admin/KEYS /API/ADMIN/keys /api/admin/keys",
		"/admin/X": "", "/Docs;v=1": "", "/en/APIs": "", "/about": "", "/About": "", "/ADMIN": "", "*": "", "": "",
	} {
		if got := s.Respell(sent); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: %q, want %s", sent, got, want)
		}
	}
}

func TestOddSpellings(t *testing.T) {
	for _, c := range [][3]string{
		{"/x/ADMIN/Y", "/x/admin/Y", "/x/aDmin/Y"}, {"/aDmin", "/admin", "/Admin /adMin"}, {"/about", "/About", "/ABout"},
		{"/V1", "/v1", ""}, {"/admin;x", "/admin", ""}, {"/a", "/a", ""},
	} {
		if got := OddSpellings(c[0], c[1]); !slices.Equal(got, strings.Fields(c[2])) {
			t.Errorf("%s and %s: %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

// respellingIsComplete checks that a path gets each literal that it begins with in another case, and changes only in case.
func respellingIsComplete(t *rapid.T) {
	paths := rapid.StringMatching(`/[abAB/]{1,5}`)
	literals, sent := rapid.SliceOfN(paths, 0, 5).Draw(t, "literals"), paths.Draw(t, "path")
	s := NewSpellings(literals, nil)
	others := s.Respell(sent)
	for _, literal := range literals {
		if len(sent) >= len(literal) && strings.EqualFold(sent[:len(literal)], literal) && !slices.Contains(literals, sent) &&
			!slices.Contains(append(others, sent), literal+sent[len(literal):]) {
			t.Fatalf("%q lacks %s", others, literal)
		}
	}
	for _, other := range others {
		if other == sent || !strings.EqualFold(other, sent) {
			t.Fatalf("%s is no other spelling", other)
		}
	}
}

func TestRespellingIsComplete(t *testing.T) { seed.Check(t, respellingIsComplete) }

func FuzzRespell(f *testing.F) { f.Fuzz(rapid.MakeFuzz(respellingIsComplete)) }
