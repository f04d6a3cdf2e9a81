package proxy

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"outrider/integration/testkit/seed"
)

func TestTheVisitorsElementIsFoundInAnySpelling(t *testing.T) {
	const v4, v6 = "192.0.2.1", "2001:db8::1"
	for _, c := range []struct{ visitor, list, want string }{
		{v4, `proto=https; For="192.0.2.1:4711" , for=10.0.0.1`, `proto=https; For="192.0.2.1:4711"`},
		{v4, `for="[::ffff:192.0.2.1]";proto=https`, `for=192.0.2.1;proto=https`},
		{v6, `for="[2001:db8::1]:4711"`, `for="[2001:db8::1]:4711"`},
		{v6, `host=a;for="[2001:DB8:0:0:0:0:0:1]";by=_b`, `host=a;for="[2001:db8::1]";by=_b`},
		{v4, `for=192.0.2.10, for=unknown, for=_hidden, by=192.0.2.1, for,`, ""},
		{v4, `for=192.0.2.1;for=10.0.0.1, for=10.0.0.1;for=192.0.2.1`, ""},
		{v4, `host=";for=192.0.2.1;"`, ""},
		{v4, `host="a;for=192.0.2.1`, ""},
	} {
		if got := lastElementFor([]byte(c.list), netip.MustParseAddr(c.visitor)); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", c.list, got, c.want)
		}
	}
}

func TestNoTextOfTheVisitorHidesTheElementOfAProxy(t *testing.T) {
	pieces := rapid.SliceOf(rapid.SampledFrom([]string{`"`, `\`, ",", ";", " ", "host=", "for=192.0.2.1"}))
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	seed.Check(t, func(t *rapid.T) {
		host := `;host="` + escape.Replace(strings.Join(pieces.Draw(t, "host"), "")) + `"`
		want := "for=192.0.2.1" + host
		list := strings.Join(pieces.Draw(t, "sent"), "") + ", " + want + ", for=10.0.0.1" + host
		if got := lastElementFor([]byte(list), netip.MustParseAddr("192.0.2.1")); string(got) != want {
			t.Errorf("%s: got %s", list, got)
		}
	})
}

func FuzzLastElementFor(f *testing.F) {
	f.Add([]byte(`for=a, host="b,\"";for="[::ffff:192.0.2.1]:80", for=c`))
	visitor := netip.MustParseAddr("192.0.2.1")
	f.Fuzz(func(t *testing.T, list []byte) {
		element := lastElementFor(list, visitor)
		if again := lastElementFor(element, visitor); !bytes.Equal(again, element) {
			t.Errorf("%q became %q, and then %q", list, element, again)
		}
	})
}
