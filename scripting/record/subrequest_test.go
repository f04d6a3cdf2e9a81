package record_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"outrider/scripting"
	"outrider/scripting/record"
)

// recordSubrequest returns the record of a call whose subrequest has a body. code can use its response r.
func recordSubrequest(t *testing.T, code, response string) (e record.Entry, s *scripting.Script, dump string) {
	t.Helper()
	ring := record.NewRing(1)
	s = load(t, "function route(req, ctx) { const r = ctx.ask('three', { method: 'POST', body: 'q=made-up-question' }); "+code+" }", ring, allHealthy())
	s.RouteWith(testRequest{path: "/"}, scripting.CallOptions{Answer: func(scripting.Question) string {
		return scripting.NewAnswerWithBody(200, nil, []byte(response))
	}})
	var saved bytes.Buffer
	if err := record.Write(&saved, ring.All()); err != nil {
		t.Fatal(err)
	}
	dump = saved.String()
	entries, err := record.Parse(&saved)
	if err != nil || len(entries) != 1 {
		t.Fatalf("%d entries: %v", len(entries), err)
	}
	return entries[0], s, dump
}

func TestRecordHasNoBodyOfASubrequestAndOnlyAHashOfItsText(t *testing.T) {
	for _, code := range []string{
		"return r.text ? 'one' : 'two'",
		"return { respond: { status: 403, body: r.text } }",
		"return { cluster: 'one', requestHeaders: { 'X-User': r.text.trim() } }",
		"throw new Error('refused: ' + r.text)",
	} {
		e, _, dump := recordSubrequest(t, code, "made-up-response\n")
		if text := e.Read.Asked[0].Text; strings.Contains(dump, "made-up") || text == nil || !record.Hidden(*text) {
			t.Errorf("%s: %s", code, dump)
		}
	}
	if e, _, dump := recordSubrequest(t, "return { cluster: 'one', rule: r.text + 'ed' }", "allow"); e.Decision.Rule != "allowed" || !record.Hidden(*e.Read.Asked[0].Text) {
		t.Errorf("a short text: %s", dump)
	}
}

func TestReplayThatReadsTheTextOfAResponseIsUnknown(t *testing.T) {
	const readsText = "if (r.text !== '{\"a\":1}') throw new Error('nonsense'); return 'one'"
	_, next, _ := recordSubrequest(t, readsText, "")
	for _, recorded := range []string{readsText, "return r.json.a ? 'one' : 'two'", "JSON.stringify(r); return 'one'"} {
		e, _, _ := recordSubrequest(t, recorded, `{"a":1}`)
		if again := e.Replay(trialOf(t, next), allHealthy()); !slices.Contains(again.Unknown, "ctx.ask('three').text") {
			t.Errorf("after %s: %+v", recorded, again)
		}
	}
}

func TestSubrequestWithABodyIsReplayedFromItsJSON(t *testing.T) {
	e, s, dump := recordSubrequest(t, "return r.json.a ? 'two' : 'one'", `{"a":1,"b":2}`)
	if want := `"asked":[{"cluster":"three","method":"POST","path":"/","answer":"{\"json\":{\"a\":1,\"...\":[]},\"...\":[]}"}]`; !strings.Contains(dump, want) {
		t.Errorf("got %s, want %s", dump, want)
	}
	if again := e.Replay(trialOf(t, s), allHealthy()); again.Decision.Cluster != "two" || again.Unknown != nil {
		t.Errorf("replayed as %+v", again)
	}
}
