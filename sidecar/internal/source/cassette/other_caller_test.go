package cassette

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// asVersion2 returns a cassette that plays the entries of another as those of that version.
func asVersion2(t *testing.T, c *Cassette, warn func(error)) *Cassette {
	t.Helper()
	text := strings.ReplaceAll(contentOf(t, c), `"_outrider": 3`, `"_outrider": 2`)
	return open(t, Options{File: write(t, t.TempDir(), "a.har", text), Mode: Play, Warn: warn})
}

func TestARequestThatHasLostItsKeyIsAMiss(t *testing.T) {
	t.Parallel()
	for _, header := range []string{"Authorization", "X-Api-Key", "Fastly-Key"} {
		o := Options{Variables: map[string]string{"KEY": listedKey}}
		c := open(t, o)
		record(t, c, with(get("/orders"), header, listedKey), "orders")
		record(t, c, get("/public"), "public")
		expect(t, c, get("/orders"), "unknown")
		expect(t, c, with(get("/public"), header, listedKey), "unknown")

		o.File, o.Mode = c.File(), Play
		expectError(t, open(t, o), get("/orders"), "ignore: ["+header+"]")
		expect(t, open(t, Options{File: o.File, Mode: Play}), with(get("/orders"), header, "dummy"), "orders")
		o.Ignore = []string{header}
		expect(t, open(t, o), get("/orders"), "orders")

		var w warnings
		expect(t, asVersion2(t, c, w.add), get("/orders"), "orders")
		w.expect(t, "only because its entry does not name its caller")
	}
}

func TestOnlyACookieFromARecordedLoginMustBeSent(t *testing.T) {
	t.Parallel()
	c := open(t, Options{})
	recordAs(t, c, post("/login", "", ""), []Field{{"Set-Cookie", "sid=t0ken-of-ann"}, {"Set-Cookie", "__cf_bm=made-up-by-the-cdn"}}, "")
	record(t, c, with(get("/me"), "Cookie", "sid=t0ken-of-ann; __cf_bm=made-up-by-the-cdn; _ga=made-up-by-the-page"), "ann")
	record(t, c, get("/home"), "please log in")
	contentOf(t, c)
	c = open(t, c.options.in(Play))
	cookie := played(t, c, post("/login", "", "")).Header[0].Value
	expect(t, c, with(get("/me"), "Cookie", cookie), "ann")
	expect(t, c, with(post("/login", "", ""), "Cookie", cookie), "")
	expectError(t, c, get("/me"), "ignore: [Cookie]")
	expectError(t, c, with(get("/home"), "Cookie", cookie), "recorded without a login")
	expect(t, open(t, Options{File: c.File(), Mode: Play, Ignore: []string{"sid"}}), get("/me"), "ann")
}

func jwtOf(user string, issued int) string {
	return "eyJhbGciOiJIUzI1NiJ9." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub":%q,"iat":%d}`, user, issued)) + ".madeUp"
}

func TestASecondUserAfterARewindGetsTheirOwnResponse(t *testing.T) {
	t.Parallel()
	sent := 0
	for name, credential := range map[string]func(user string) Field{
		"key":       func(user string) Field { return Field{"X-Api-Key", "key-of-" + user} },
		"cookie":    func(user string) Field { return Field{"Cookie", "session=of-" + user} },
		"JWT":       func(user string) Field { return Field{"Authorization", "Bearer " + jwtOf(user, sent)} },
		"signature": func(user string) Field { return Field{"Authorization", fmt.Sprint("SharedKey ", user, ":", sent)} },
	} {
		for _, recording := range []Mode{Auto, Record} {
			o := Options{File: filepath.Join(t.TempDir(), "a.har")}
			for _, mode := range []Mode{recording, Play} {
				run(t, o.in(mode), func(c *Cassette) {
					for _, user := range []string{"ann", "bob", "ann", "bob"} {
						sent++
						c.Rewind()
						got := service(func(*Request) *Response { return text(200, user) }).send(t, c, &Request{Method: "GET", Target: "/me", Header: []Field{credential(user)}})
						if string(got.Body) != user {
							t.Errorf("%s, %s after %s: %s gets %s", name, mode, recording, user, got.Body)
						}
					}
					if recording == Auto && c.Len() != 2 {
						t.Errorf("%s: %d entries for two users", name, c.Len())
					}
				})
			}
		}
	}
}

func TestAnEqualLoginSharesItsRecordingsAndOneWithAnotherPasswordDoesNot(t *testing.T) {
	t.Parallel()
	login := func(user string) *Request { return with(post("/token", "", ""), "Authorization", "Basic "+user) }
	bearer := func(path, token string) *Request { return with(get(path), "Authorization", "Bearer "+token) }
	c := open(t, Options{})
	for i, user := range []string{"ann", "ann", "bob"} {
		take(t, c, login(user), nil, fmt.Sprintf(`{"token":"made-up-%d"}`, i))
		take(t, c, bearer(fmt.Sprint("/", i), fmt.Sprint("made-up-", i)), nil, user)
	}
	c = restarted(t, c)
	token := tokenOf(t, c, login("ann"))
	expect(t, c, bearer("/1", token), "ann")
	expect(t, c, bearer("/2", token), "unknown")
}

func TestAKeyInAVariableDoesNotGetTheResponseToAnotherKey(t *testing.T) {
	t.Parallel()
	c := open(t, Options{Variables: map[string]string{"ANN": listedKey}})
	record(t, c, with(get("/me"), "X-Api-Key", "key-of-bob"), "bob")
	expect(t, restarted(t, c), with(get("/me"), "X-Api-Key", listedKey), "unknown")
	expect(t, open(t, c.options.in(Play)), with(get("/me"), "X-Api-Key", listedKey), "bob") // CI has one dummy for all keys
	record(t, c, with(get("/other"), "X-Api-Key", listedKey), "ann")
	expectError(t, restarted(t, open(t, Options{File: write(t, t.TempDir(), "a.har", contentOf(t, c)), Mode: Play, Variables: c.options.Variables})),
		with(get("/me"), "X-Api-Key", listedKey), "without the value of ANN")
}

func TestDummyKeysForAWSNeedNoSessionToken(t *testing.T) {
	t.Parallel()
	signed := func() *Request {
		return with(get("/"), "Authorization", "AWS4-HMAC-SHA256 Credential=a/b, Signature=c")
	}
	c := open(t, Options{})
	record(t, c, with(signed(), "X-Amz-Security-Token", "made-up"), "buckets")
	expect(t, restarted(t, c), signed(), "buckets")
}

func TestARequestIsFoundBesideAnEqualOneThatHasNoPlaceholder(t *testing.T) {
	t.Parallel()
	c := open(t, Options{})
	record(t, c, get("/users/"+account), "public")
	record(t, c, loggedIn(account, "/users/"+account), "private")
	c = restarted(t, c)
	expect(t, c, loggedIn(account, "/users/"+account), "private")
	expect(t, c, get("/users/"+account), "public")
}

func TestAMissingKeyInAQueryNamesTheRemedy(t *testing.T) {
	t.Parallel()
	c := open(t, Options{})
	record(t, c, get("/?api_key=made-up"), "found")
	contentOf(t, c)
	for _, target := range []string{"/", "/?api_key="} {
		expectError(t, open(t, c.options.in(Play)), get(target), "give it a dummy, or write ignore: [api_key]")
		expect(t, open(t, Options{File: c.File(), Ignore: []string{"api_key"}}), get(target), "found")
	}
}

func TestJWTsOfDifferentUsersCauseAWarningInALaterRun(t *testing.T) {
	t.Parallel()
	var w warnings
	me := func(user string) *Request { return with(get("/me"), "Authorization", "Bearer "+jwtOf(user, 1)) }
	c := open(t, Options{})
	record(t, c, me("ann"), "ann")
	record(t, c, me("bob"), "bob")
	contentOf(t, c)
	played(t, open(t, Options{File: c.File(), Warn: w.add}), me("bob"))
	w.expect(t, "different values of Authorization")
}
