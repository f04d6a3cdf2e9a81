package cassette

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// warnings collects what a cassette reports.
type warnings []string

func (w *warnings) add(err error) { *w = append(*w, err.Error()) }

// expect checks that there was one warning for each text since the last call.
func (w *warnings) expect(t *testing.T, texts ...string) {
	t.Helper()
	if len(*w) != len(texts) {
		t.Fatalf("warnings %q, want %q", *w, texts)
	}
	for i, text := range texts {
		if !strings.Contains((*w)[i], text) {
			t.Errorf("warning %q, want %q", (*w)[i], text)
		}
	}
	*w = nil
}

func TestModeRecordKeepsWhatEarlierTestsHaveRecorded(t *testing.T) {
	var w warnings
	c := open(t, Options{Mode: Record, Warn: w.add})
	test := func(responses ...string) {
		for _, response := range responses {
			take(t, c, get("/"), nil, response)
		}
		c.Rewind()
	}
	test("old")
	c = restarted(t, c)
	test("1", "2")
	test("1", "2", "3")
	w.expect(t)
	test("4")
	w.expect(t, "only the earlier one is kept")
	contentOf(t, c)
	expect(t, open(t, Options{File: c.File()}), get("/"), "1", "2", "3", "3")
}

func TestALoginGetsOnlyItsOwnResponses(t *testing.T) {
	me := func(token string) *Request { return with(get("/me"), "Authorization", "Bearer "+token) }
	var w warnings
	secrets := new(Secrets)
	login, api := open(t, Options{Secrets: secrets}), open(t, Options{Secrets: secrets, Mode: Record})
	for _, user := range []string{"ann", "bob", "eve"} {
		record(t, login, get("/"+user), `{"token":"t0ken-of-`+user+`"}`)
	}
	for _, user := range []string{"ann", "bob"} {
		take(t, api, me("t0ken-of-"+user), nil, user)
		api.Rewind()
	}
	contentOf(t, login)
	contentOf(t, api)
	o := Options{File: api.File(), Mode: Play, Secrets: new(Secrets), Warn: w.add}
	login = open(t, Options{File: login.File(), Secrets: o.Secrets})
	as := func(user string) *Request { return me(tokenOf(t, login, get("/"+user))) }
	api = open(t, o)
	expect(t, api, as("bob"), "bob")
	expect(t, api, as("ann"), "ann", "ann")
	for _, other := range []*Request{as("eve"), me("undefined")} {
		expectError(t, open(t, o), other, "after a login that this request does not have; record this request too, or write ignore: [Authorization]")
	}
	expect(t, open(t, o), me("t0ken-of-ann"), "ann") // from the app's cache
	o.Ignore = []string{"Authorization"}
	expect(t, open(t, o), as("eve"), "ann", "bob")
	w.expect(t)
}

func TestARedactedValueThatSelectsTheResponseIsReported(t *testing.T) {
	for name, request := range map[string]func(string) *Request{
		"appid":       func(v string) *Request { return get("/?appid=" + v) },
		"card[token]": func(v string) *Request { return post("/", formType, "password=a&card[token]="+v) },
		"pin":         func(v string) *Request { return post("/", jsonType, `{"a":{"pin":[`+v+`]}}`) },
		"sellToken":   func(v string) *Request { return post("/", "text/xml", "<sellToken>"+v+"</sellToken>") },
	} {
		var w warnings
		remedy := `add "!` + name + `" to redact`
		c := open(t, Options{Warn: w.add})
		take(t, c, request("4711"), nil, "paid")
		take(t, c, request("4712"), nil, "paid")
		w.expect(t)
		take(t, c, request("4713"), nil, "declined")
		w.expect(t, remedy)
		expect(t, restarted(t, c), request("4713"), "paid", "paid")
		w.expect(t, remedy)

		c = open(t, Options{Warn: w.add})
		record(t, c, request("4711"), "paid")
		expect(t, c, request("4711"), "paid")
		w.expect(t)
		expect(t, c, request("4713"), "paid")
		w.expect(t, remedy)

		c = open(t, Options{Redact: []string{"!" + name}})
		record(t, c, request("4711"), "paid")
		expect(t, c, request("4713"), "unknown")
	}
}

func TestA304AnswersOnlyItsOwnCondition(t *testing.T) {
	cached := func(tag string) *Request { return with(get("/"), "If-None-Match", tag) }
	c := open(t, Options{})
	r := c.Begin(cached("1"))
	r.Head(304, "", nil, false)
	if err := r.End(nil); err != nil {
		t.Fatal(err)
	}
	c = restarted(t, c)
	expect(t, c, cached("2"), "unknown")
	expectError(t, open(t, Options{File: c.File(), Mode: Play}), get("/"), "only a 304")
	record(t, c, get("/"), "whole")
	expect(t, c, get("/"), "whole")
	expect(t, c, cached("1"), "", "")
}

func TestCardsOfVersion1PlayInOrderWithAWarning(t *testing.T) {
	const entry = `{"request": {"method": "GET", "url": "/?token=%s"}, "response": {"status": 200, "content": {"text": %q}}}`
	file := filepath.Join(t.TempDir(), "old.har")
	text := fmt.Appendf(nil, `{"log": {"entries": [`+entry+","+entry+`]}}`, "xxxxxxxx", "paid", "xxxxxxxxxxxxxxxxxx", "declined")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	var w warnings
	c := open(t, Options{File: file, Warn: w.add})
	expect(t, c, get("/?token=tok_visa"), "paid")
	w.expect(t, `"!token"`)
	expect(t, c, get("/?token=tok_chargeDeclined"), "declined")
}

func TestARequestWithoutAuthorizationGetsItsOwnResponses(t *testing.T) {
	authorized := with(get("/me"), "Authorization", "Bearer key")
	c := open(t, Options{Mode: Record})
	take(t, c, authorized, nil, "ann")
	c.Rewind()
	take(t, c, get("/me"), nil, "denied")
	contentOf(t, c)
	c = open(t, Options{File: c.File()})
	expect(t, c, get("/me"), "denied", "denied")
	expect(t, c, authorized, "ann", "ann")
	expect(t, open(t, Options{File: c.File(), Ignore: []string{"Authorization"}}), authorized, "ann", "denied")

}

func TestEqualRequestsPlayInTheOrderInWhichTheyBegan(t *testing.T) {
	t.Parallel()
	for _, mode := range []Mode{Auto, Record} {
		c := open(t, Options{Mode: mode})
		first := c.Begin(get("/job"))
		take(t, c, get("/job"), nil, "done")
		contentOf(t, c)
		first.Head(200, "OK", nil, false)
		_ = first.Body([]byte("queued"))
		if err := first.End(nil); err != nil {
			t.Fatal(err)
		}
		contentOf(t, c)
		expect(t, open(t, Options{File: c.File(), Mode: Play}), get("/job"), "queued", "done", "done")
	}
}

func TestAnAbandonedResponseDoesNotDisplaceThatOfALaterTest(t *testing.T) {
	t.Parallel()
	c := open(t, Options{Mode: Record})
	first := c.Begin(get("/job"))
	first.Head(200, "OK", nil, false)
	first.Abandon()
	if err := first.End(nil); err != nil {
		t.Fatal(err)
	}
	c.Rewind()
	take(t, c, get("/job"), nil, "seen")
	contentOf(t, c)
	expect(t, open(t, Options{File: c.File(), Mode: Play}), get("/job"), "seen", "seen")
}

func TestRecordingAnAbandonedResponseCausesOneWarning(t *testing.T) {
	t.Parallel()
	var w warnings
	c := open(t, Options{Mode: Record, Warn: w.add})
	take(t, c, get("/patient"), nil, "done")
	for range 2 {
		r := c.Begin(get("/hasty"))
		r.Head(200, "OK", nil, false)
		r.Abandon()
		if err := r.End(nil); err != nil {
			t.Fatal(err)
		}
	}
	w.expect(t, "GET /hasty was answered with 200 after its client had left")
}
