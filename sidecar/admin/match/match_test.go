package match

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"
)

func request(contentType, body string) *Content {
	header := map[string]string{"content-type": contentType, "authorization": "Bearer hunter2"}
	return &Content{Body: []byte(body), Query: "a=1&a=2&b=x+y%21&c=1;2%&key=hunter2", Header: func(name string) (string, bool) {
		value, present := header[name]
		return value, present
	}}
}

func TestAConditionIsMetDiffersOrCannotBeKnown(t *testing.T) {
	order := request("text/plain", "\ufeff"+` {"n": 5.0, "id": 9007199254740993, "zip": "01", "a.b": null, "items": [{"p": 1}, {"p": "\u00e4"}], "note": "sk_test_12345678"}`)
	form := request(urlEncoded+"; charset=utf-8", "amount=5&card%5Bcvc%5D=123")
	const part = "--b\r\nContent-Disposition: form-data; name=\"purpose\"\r\n\r\nlogo\r\n"
	cut := func(r *Content) *Content { r.Cut = errors.New("cut"); return r }
	for _, c := range []struct {
		of   *Content
		want Condition
		is   string
	}{
		{order, Condition{Header, "authorization", Any}, ""},
		{order, Condition{Header, "authorization", "x"}, "header authorization has a different value"},
		{order, Condition{Query, "a", "1"}, ""},
		{order, Condition{Query, "b", "x y!"}, ""},
		{order, Condition{Query, "c", "1;2%"}, ""},
		{order, Condition{Query, "key", "x"}, "query key has a different value"},
		{order, Condition{Query, "d", Any}, "query d is missing"},
		{order, Condition{JSON, "n", "5"}, ""},
		{order, Condition{JSON, "id", "9007199254740992"}, `json id is "9007199254740993", not "9007199254740992"`},
		{order, Condition{JSON, "zip", "1"}, `json zip is "01", not "1"`},
		{order, Condition{JSON, "a.b", "null"}, ""},
		{order, Condition{JSON, "items.*.p", "ä"}, ""},
		{order, Condition{JSON, "items.0.p", "ä"}, `json items.0.p is "1", not "ä"`},
		{order, Condition{JSON, "items", Any}, ""},
		{order, Condition{JSON, "note", "x"}, `json note is "…", not "x"`},
		{order, Condition{JSON, "items", "[]"}, "error: its items is an object or an array; name a field inside it"},
		{request("", "[true]"), Condition{JSON, "0", "true"}, ""},
		{request("", "[true]"), Condition{JSON, "0", "True"}, "error: its 0 is true; write that in lower case"},
		{form, Condition{Form, "card[cvc]", "123"}, ""},
		{form, Condition{Form, "card[cvc]", "1"}, "form card[cvc] has a different value"},
		{form, Condition{JSON, "amount", "5"}, "error: its amount is a form field, not a json field"},
		{form, Condition{JSON, "other", "5"}, "json other is missing"},
		{request(multipartForm+"; boundary=b", part+"--b--\r\n"), Condition{Form, "purpose", "logo"}, ""},
		{request(multipartForm+"; boundary=b", part), Condition{Form, "file", Any}, "error: its body is not valid multipart/form-data"},
		{request("", "a=1"), Condition{Form, "a", "1"}, ""},
		{request("text/plain", "b&a=1"), Condition{Form, "a", "1"}, ""},
		{request(urlEncoded+"; charset=iso-8859-1", "a=%E9"), Condition{Form, "a", "é"}, ""},
		{request(urlEncoded+"; charset=iso-8859-1", "a=%C3%A9"), Condition{Form, "a", "é"}, ""},
		{request(urlEncoded, "a=%E9"), Condition{Form, "a", "é"}, "error: its a is in an unknown charset"},
		{request("a/b; charset=latin1", "[\"\xe9\"]"), Condition{JSON, "0", "é"}, ""},
		{request("", "\xff\xfe[\x001\x00]\x00"), Condition{JSON, "0", "1"}, ""},
		{request("", "\x00[\x001\x00]"), Condition{JSON, "0", "1"}, ""},
		{request("", "\x00\x00\x00[\x00\x00\x001\x00\x00\x00]"), Condition{JSON, "0", "1"}, "error: its body is in an unknown charset"},
		{order, Condition{Header, "authorization", "Bearer *"}, "error: * stands only for a whole value; give all of authorization, or * alone"},
		{order, Condition{Header, "authorization", "Basic *"}, "header authorization has a different value"},
		{request("*/*", ""), Condition{Header, "content-type", "*/*"}, ""},
		{request("a, b", ""), Condition{Header, "content-type", "b"}, "error: its content-type has several values; give all of them, joined by a comma and a space"},
		{request("", "{}\n{}"), Condition{JSON, "a", Any}, "error: its body is not valid JSON"},
		{request("", ""), Condition{JSON, "a", Any}, "json a is missing"},
		{cut(request("", "")), Condition{JSON, "a", Any}, "error: cut"},
		{cut(request(urlEncoded, "a=5")), Condition{Form, "a", "5"}, "error: cut"},
		{cut(request("", "\x89PNG")), Condition{JSON, "a", Any}, "json a is missing"},
		{&Content{Header: func(string) (string, bool) { return "gzip", true }}, Condition{JSON, "a", Any}, "error: its body is compressed"},
	} {
		got, err := c.want.Compare(c.of)
		if err != nil {
			got = "error: " + err.Error()
		}
		if got != c.is {
			t.Errorf("%v in %q: %q, want %q", c.want, c.of.Body, got, c.is)
		}
	}
}

// Its seeds are random texts, so it is a property test as well.
func FuzzAnEncodedValueIsFoundAndNoOther(f *testing.F) {
	random, letters := rand.New(rand.NewPCG(1, 2)), []rune("a0.*\"\\{}[]:,&=+%; ä\n")
	text := func() string {
		word := make([]rune, random.IntN(8))
		for i := range word {
			word[i] = letters[random.IntN(len(letters))]
		}
		return string(word)
	}
	for range 200 {
		f.Add(text(), text())
	}
	f.Fuzz(func(t *testing.T, name, value string) {
		_, _ = Condition{JSON, name, "1"}.Compare(request(multipartForm+"; boundary=b", value)) // must not panic
		name, value = strings.ToValidUTF8(name, ""), strings.ToValidUTF8(value, "")
		nested, _ := json.Marshal(map[string]any{name: []any{value + "x", map[string]string{name: value}}})
		for c, r := range map[Condition]*Content{
			{JSON, fmt.Sprintf("%s.1.%[1]s", name), value}: request("", string(nested)),
			{Form, name, value}:                            request(urlEncoded, url.Values{name: {value}, name + "x": {value + "x"}}.Encode()),
		} {
			if difference, err := c.Compare(r); difference != "" || err != nil {
				t.Errorf("%v in %s: %s, %v", c, r.Body, difference, err)
			}
			c.Value += "x"
			if difference, err := c.Compare(r); difference == "" {
				t.Errorf("%v is found in %s: %v", c, r.Body, err)
			}
		}
	})
}
