package pathprefix

import (
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

func TestOtherReadings(t *testing.T) {
	for sent, want := range map[string]string{
		"/a//b": "/a/b", "/./a/.": "/a/", "/%61%2fb%5Cc%7E": "/a/b/c%7E", `/a\b`: "/a/b", "/u/http:///x": "/u/http://x",
		"//a": "/a", "//host/a": "/host/a /a", `/\host/a`: "/host/a /a",
		"/x/../a": "/a ..", "/x/%2e%2E": "/ ..", "/x%2Fy/../a": "/x/a /a ..", "/x/..;/a": "..", "/x/%20../a": "..",
	} {
		got, traversal := OtherReadings(sent, true)
		if traversal {
			got = append(got, "..")
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: %q, want %s", sent, got, want)
		}
	}
}

func TestAnOrdinaryPathCostsOnlyAScan(t *testing.T) {
	for sent := range strings.FieldsSeq("/ * /a/b.c/ /.well-known/x /main...next /fit/https://a.test/x /%7Eann/caf%C3%A9%20%2561 /% /a;b") {
		allocations := testing.AllocsPerRun(1, func() {
			if others, traversal := OtherReadings(sent, true); others != nil || traversal {
				t.Errorf("%s: %q, %t", sent, others, traversal)
			}
		})
		if allocations > 0 {
			t.Errorf("%s: %v allocations", sent, allocations)
		}
	}
}

// readingsAreComplete checks that the scan misses nothing, and that a file server's reading is among the results.
func readingsAreComplete(t *rapid.T) {
	sent := "/" + strings.Join(rapid.SliceOfN(rapid.SampledFrom([]string{
		"/", "/", "a", "%61", ".", "..", "%2e", "%2F", `\`, "%5c", ";", ":", "%20",
	}), 0, 8).Draw(t, "path"), "")
	others, traversal := OtherReadings(sent, true)
	readings := append(others, sent)
	if traversal != HasTraversal(sent) || !traversal && !slices.Contains(readings, normalized(sent)) {
		t.Fatalf("the scan has missed %s", sent)
	}
	decoded, _ := url.PathUnescape(sent)
	served := strings.ReplaceAll(path.Clean(strings.ReplaceAll(decoded, `\`, "/")), " ", "%20")
	if !slices.ContainsFunc(readings, func(r string) bool { return path.Clean("/"+strings.ReplaceAll(r, "://", ":/")) == served }) {
		t.Fatalf("a file server reads %s as %s, which is not among %q", sent, served, readings)
	}
	if again, _ := OtherReadings(normalized(sent), true); again != nil && !traversal {
		t.Fatalf("the normalized form of %s has the readings %q", sent, again)
	}
}

func TestReadingsAreComplete(t *testing.T) { seed.Check(t, readingsAreComplete) }

func FuzzOtherReadings(f *testing.F) { f.Fuzz(rapid.MakeFuzz(readingsAreComplete)) }

func TestMountedReadings(t *testing.T) {
	for _, c := range [][3]string{
		{"/api//x/admin", "//x/admin", "/api/admin"}, {`/api/\x/./admin`, `/\x/admin`, "/api/admin"}, {"/api/%2Fx/admin", "//x/admin", "/api/admin"},
		{"/v1//key", "//key", ""}, {"/api/a//b", "/a//b", ""}, {"/api//x/admin", "//y/other", ""},
	} {
		if got := MountedReadings(c[0], c[1]); !slices.Equal(got, strings.Fields(c[2])) {
			t.Errorf("%s as %s: %q, want %s", c[0], c[1], got, c[2])
		}
	}
}
