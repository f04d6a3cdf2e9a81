package cassette

import (
	"encoding/base64"
	"strings"
	"testing"
)

// account is so long that it may be an API key.
const account = "integration-tester"

func loggedIn(user, target string) *Request {
	return with(get(target), "Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":made-up")))
}

func TestAPlaceholderStandsOnlyForItsCredential(t *testing.T) {
	t.Parallel()
	c := open(t, Options{})
	record(t, c, loggedIn(account, "/users/"+account), "found")
	contentOf(t, c)
	for _, mode := range []Mode{Auto, Play} {
		o := c.options.in(mode)
		for _, other := range []string{"bob", strings.ToUpper(account)} {
			expect(t, open(t, o), loggedIn(account, "/users/"+other), "unknown")
		}
		expect(t, open(t, o), loggedIn(account, "/users/"+account), "found")
		expect(t, open(t, o), loggedIn("ci", "/users/ci"), "found")
	}
}

func TestADummyFromAnEarlierRequestStandsForItsCredential(t *testing.T) {
	t.Parallel()
	login := func(key string) *Request { return with(get("/"), "X-Api-Key", key) }
	c := open(t, Options{})
	record(t, c, login(listedKey), "ok")
	record(t, c, get("/hooks/"+listedKey), "hook")
	c = restarted(t, c)
	expect(t, c, login("dummy"), "ok")
	expect(t, c, get("/hooks/other"), "unknown")
	expect(t, c, get("/hooks/dummy"), "hook")
}

func TestOneDummyStandsForAKeyThatCILacks(t *testing.T) {
	t.Parallel()
	for _, key := range []string{listedKey, "123456:" + strings.Repeat("MadeUp7", 5)} {
		o := Options{Variables: map[string]string{"KEY": listedKey}, Warn: func(err error) { t.Error(err) }}
		c := open(t, o)
		record(t, c, get("/bot"+key+"/send"), "sent")
		expect(t, restarted(t, c), get("/botdummy/send"), "unknown")

		c = open(t, Options{File: c.File(), Mode: Play})
		expect(t, c, get("/botdummy/send"), "sent", "sent")
		expectError(t, c, get("/botother/send"), "a placeholder stands only for its credential")
	}
}

func TestRecordingKeepsAnEntryWhosePlaceholderMerelyFits(t *testing.T) {
	t.Parallel()
	for first, second := range map[string]string{"/users/" + account: "/users/bob", "/?key=" + listedKey: "/?key=new-cart"} {
		c := open(t, Options{})
		record(t, c, loggedIn(account, first), "first")
		older := asVersion2(t, c, nil)
		expect(t, older, loggedIn(account, second), "first")
		for _, file := range []string{c.File(), older.File()} {
			again := open(t, Options{File: file, Mode: Record})
			record(t, again, loggedIn(account, second), "second")
			contentOf(t, again)
			again = open(t, Options{File: file, Mode: Play})
			expect(t, again, loggedIn(account, first), "first")
			expect(t, again, loggedIn(account, second), "second")
		}
	}
}

func TestAStubStillAnswersEveryShortKey(t *testing.T) {
	t.Parallel()
	const stub = `{"log": {"entries": [{"request": {"method": "GET", "url": "/?key=a&token=true"}, "response": {"status": 200, "content": {"text": "stub"}}}]}}`
	c := open(t, Options{File: write(t, t.TempDir(), "a.har", stub)})
	for _, target := range []string{"/?key=a&token=true", "/?key=b&token=false", "/?key=" + listedKey + "&token=c"} {
		expect(t, c, with(get(target), "Authorization", "any"), "stub")
	}
}

func TestAPlaceholderDoesNotStandForAnotherCredentialOfTheRun(t *testing.T) {
	t.Parallel()
	const other = "another-long-account"
	c := open(t, Options{})
	record(t, c, loggedIn(account, "/users/"+account), "own")
	for _, c := range []*Cassette{c, restarted(t, c)} {
		expect(t, c, loggedIn(other, "/"), "unknown")
		expect(t, c, loggedIn(account, "/users/"+account), "own")
		expect(t, c, loggedIn(account, "/users/"+other), "unknown")
	}
}
