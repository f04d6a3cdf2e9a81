package bodydiff_test

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"

	"outrider/sidecar/internal/base/alarm"
	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/bodydiff"
)

const limit = 1 << 20

type response struct{ contentType, encoding, body string }

func plain(body string) response { return response{"application/json", "", body} }

func compressed(encoding, body string) response {
	var out bytes.Buffer
	var w io.WriteCloser
	switch encoding {
	case "gzip":
		w = gzip.NewWriter(&out)
	case "deflate":
		w = zlib.NewWriter(&out)
	case "br":
		w = brotli.NewWriterLevel(&out, 1)
	default:
		w, _ = zstd.NewWriter(&out) // only an option can fail
	}
	_, _ = io.WriteString(w, body) // to memory
	_ = w.Close()
	return response{"application/json", encoding, out.String()}
}

// newMemory returns a share of a quarter of this size, and fails the test if bytes of it are not released.
func newMemory(t testing.TB, size int64) *budget.SpareShare {
	b, lent := new(budget.Budget), new(atomic.Int64)
	b.Init(nil, new(alarm.Alarm), lent)
	b.SetLimit(size, 0)
	t.Cleanup(func() {
		if n := lent.Load(); n != 0 {
			t.Errorf("%d bytes are not released", n)
		}
	})
	return &b.Compared
}

func (r response) collect(memory *budget.SpareShare) *bodydiff.Body {
	b := new(bodydiff.Body)
	b.Begin(bodydiff.Head{Type: r.contentType, Encoding: r.encoding}, limit, memory)
	for piece := range slices.Chunk([]byte(r.body), 3000) {
		b.Write(piece)
	}
	b.End()
	return b
}

func compare(memory *budget.SpareShare, left, right response, ignore ...string) (string, error) {
	one, other := left.collect(memory), right.collect(memory)
	defer one.Release()
	defer other.Release()
	found, err := bodydiff.Compare(one, other, ignore)
	var all []string
	for _, d := range found {
		all = append(all, fmt.Sprintf("%s: %s/%s", d.Field, d.Left, d.Right))
	}
	return strings.Join(all, "; "), err
}

func TestBodiesDifferOnlyInTheirContent(t *testing.T) {
	const order, reordered = `{"a":"é","b":2}`, `{ "b": 2, "a": "é" }`
	text := func(body string) response { return response{"text/html", "", body} }
	for name, c := range map[string]struct {
		left, right response
		want        string
	}{
		"gzip":             {compressed("gzip", order), plain(reordered), ""},
		"deflate and br":   {compressed("deflate", order), compressed("br", reordered), ""},
		"zstd":             {plain(order), compressed("zstd", reordered), ""},
		"response to HEAD": {response{encoding: "gzip"}, response{}, ""},
		"byte order mark":  {plain("\ufeff" + order), plain(reordered), ""},
		"Latin-1":          {response{"application/json; charset=ISO-8859-1", "", "{\"a\":\"\xe9\",\"b\":2}"}, plain(reordered), ""},
		"JSON as HTML":     {text(order), plain(reordered), ""},
		"number as text":   {text("1.0"), text("1.00"), ": not JSON/not JSON"},
		"white space":      {text("<p>"), text("<p>\n"), ": not JSON/not JSON"},
		"broken JSON":      {plain(order), plain(order + "x"), ": JSON/not JSON"},
		"empty":            {plain(order), plain(""), ": JSON/empty"},
		"types":            {plain(`[{"p":"1"},{"p":"2"},{"p":null},{"q":true}]`), compressed("gzip", `[{"p":1},{"p":2},{"p":[]},{}]`), "[].p: a text/a number; [].p: null/a list; [].q: a boolean/missing"},
		"ids as keys":      {plain(`{"7":{"sha256":1},"2027-01-08":{"sha256":1}}`), plain(`{"7":{"sha256":2},"2027-01-08":{"sha256":2}}`), "*.sha256: a number/a number"},
		"long key":         {plain(`{"` + strings.Repeat("k", 65) + `":1}`), plain(`{}`), "*: a number/missing"},
		"control in key":   {plain(`{"\u001b[2J":1}`), plain(`{}`), `["\x1b[2J"]: a number/missing`},
	} {
		if got, err := compare(newMemory(t, 0), c.left, c.right); got != c.want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func TestEachReportedFieldCanBeIgnored(t *testing.T) {
	left, right := plain(`{"a.b":[{"12345678":{"x y":1}}]}`), plain(`{"a.b":[{"12345678":{"x y":2}}]}`)
	found, _ := compare(newMemory(t, 0), left, right)
	field, _, _ := strings.Cut(found, ": ")
	if rest, err := compare(newMemory(t, 0), left, right, field); field != `["a.b"][].*["x y"]` || rest != "" || err != nil {
		t.Errorf("without %s: %q, %v", field, rest, err)
	}
}

func TestDifferencesAreBoundedInNumberAndLength(t *testing.T) {
	var members []string
	for i := range 1000 {
		members = append(members, fmt.Sprintf(`"k%d":1`, i))
	}
	nested := func(value string) response {
		return plain(strings.Repeat(`{"`+strings.Repeat("k", 60)+`":`, 50) + value + strings.Repeat("}", 50))
	}
	got, _ := compare(newMemory(t, 0), nested("{"+strings.Join(members, ",")+"}"), nested("{}"))
	if len(got) == 0 || len(got) > 500 {
		t.Errorf("a deep difference has %d bytes", len(got))
	}
	got, _ = compare(newMemory(t, 0), plain("{"+strings.Join(members, ",")+"}"), plain("{}"))
	if n := strings.Count(got, "missing"); n != 20 {
		t.Errorf("%d differences, want 20", n)
	}
}

func TestBodiesThatCannotBeComparedAreNeverTheSame(t *testing.T) {
	largest := strings.Repeat("x", limit)
	for name, c := range map[string]struct {
		left, right response
		memory      int64
		want        error
	}{
		"largest":              {plain(largest), plain(largest), 16 << 20, nil},
		"largest, compressed":  {compressed("br", largest), compressed("zstd", largest), 16 << 20, nil},
		"too large":            {plain(largest + "x"), plain(largest + "x"), 0, bodydiff.ErrTooLarge},
		"too large after gzip": {plain("x"), compressed("gzip", largest+"x"), 0, bodydiff.ErrTooLarge},
		"too large after zstd": {plain("x"), compressed("zstd", strings.Repeat(largest, 9)), 0, bodydiff.ErrTooLarge},
		"no memory":            {plain(largest), plain(largest), 4 << 20, bodydiff.ErrNoMemory},
		"no memory to decode":  {compressed("gzip", largest), compressed("br", largest), 2 << 20, bodydiff.ErrNoMemory},
		"unknown coding":       {plain("x"), response{encoding: "dcb", body: "x"}, 0, bodydiff.ErrUnreadable},
		"damaged":              {plain("x"), response{encoding: "gzip", body: compressed("gzip", "x").body[:15]}, 0, bodydiff.ErrUnreadable},
		"damaged br":           {plain("x"), response{encoding: "br", body: compressed("br", largest).body[:15]}, 0, bodydiff.ErrUnreadable},
	} {
		if got, err := compare(newMemory(t, c.memory), c.left, c.right); got != "" || !errors.Is(err, c.want) {
			t.Errorf("%s: got %q, %v, want %v", name, got, err, c.want)
		}
	}
	if _, err := bodydiff.Compare(new(bodydiff.Body), new(bodydiff.Body), nil); !errors.Is(err, bodydiff.ErrIncomplete) {
		t.Errorf("bodies that have not arrived: %v", err)
	}
}

func FuzzCompare(f *testing.F) {
	for _, encoding := range []string{"gzip", "deflate", "br", "zstd"} {
		f.Add(encoding, compressed(encoding, `{"a":[1]}`).body, `{"a":[2]}`)
	}
	f.Fuzz(func(t *testing.T, encoding, left, right string) {
		one, other := response{"application/json", encoding, left}, plain(right)
		there, err := compare(newMemory(t, 0), one, other)
		back, backErr := compare(newMemory(t, 0), other, one)
		if (there == "") != (back == "") || (err == nil) != (backErr == nil) {
			t.Errorf("one way: %q, %v; the other: %q, %v", there, err, back, backErr)
		}
	})
}

func BenchmarkCompareReorderedJSON(b *testing.B) {
	list := func(item string) response { return plain(`{"items":[` + strings.Repeat(item+",", 2000) + item + "]}") }
	left := list(`{"id":12345,"name":"a product with a name","price":"19.80","tags":["red","new"],"stock":{"n":3}}`)
	right := list(`{"name":"a product with a name","id":12345,"price":"19.80","stock":{"n":3},"tags":["red","new"]}`)
	memory := newMemory(b, 0)
	b.SetBytes(int64(len(left.body)))
	for b.Loop() {
		if got, err := compare(memory, left, right); got != "" || err != nil {
			b.Fatal(got, err)
		}
	}
}
