package record_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"outrider/scripting"
	"outrider/scripting/internal/call/decision"
	"outrider/scripting/internal/call/input"
	"outrider/scripting/record"
)

// repeating returns a decision that has a text wherever a script can put one.
func repeating(text string) scripting.Decision {
	edits := []scripting.HeaderEdit{{Name: "X-A", Values: []string{"kept", text}}}
	d := scripting.Decision{
		Rule: text, Err: errors.New(text), Path: "/" + text, HashKey: text, Limit: &scripting.Limit{Key: text},
		RequestHeaders: edits, ResponseHeaders: edits, Respond: &scripting.Respond{Body: text, Header: [][2]string{{"X-A", text}}},
	}
	d.On = []decision.Reaction{{Response: 429, Decision: d}}
	return d
}

func asJSON(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

func TestACredentialIsHiddenWhereverACallRepeatsIt(t *testing.T) {
	const value = "madeup+0123456789/abcdefgh"
	field := func(name, value string) []input.NamedValue {
		return []input.NamedValue{{Name: name, Value: value, Present: true}}
	}
	for source, c := range map[string]struct {
		read scripting.Inputs
		env  map[string]string
	}{
		"header":        {read: scripting.Inputs{Headers: field("Authorization", "Bearer "+value)}},
		"cookie header": {read: scripting.Inputs{Headers: field("Cookie", "a="+value+"; b=1")}},
		"cookie":        {read: scripting.Inputs{Cookies: field("u", value)}},
		"query":         {read: scripting.Inputs{RawQuery: "pwd=" + url.QueryEscape(value)}},
		"body":          {read: scripting.Inputs{JSON: `{"pass":"` + value + `"}`}},
		"variable":      {env: map[string]string{"STRIPE_KEY": value, "SHORTER_KEY": value[:6], "STAGE": "kept"}},
		"URL":           {env: map[string]string{"DATABASE": "db://ann:" + url.QueryEscape(value) + "@db"}},
	} {
		for _, text := range []string{value, "a " + value + " b", "cut " + value[:20] + "...", url.QueryEscape(value)} {
			n, d, ring := c.read, repeating(text), record.NewRing(1)
			n.Has, n.Path, n.Form = ^input.Properties(0), "/"+text, asJSON(map[string]string{"a": text})
			n.Headers = append(field("X-A", text), n.Headers...)
			n.Asked = []input.AskedQuestion{{Path: "/" + text, Answer: n.Form}}
			ring.Add("v1", record.NewSecrets(c.env, nil), &n, d)
			if got := asJSON(ring.Entries()); strings.Contains(got, "0123456789") || !strings.Contains(got, "kept") {
				t.Errorf("%s as %q: %s", source, text, got)
			}
			if asJSON(d) != asJSON(repeating(text)) {
				t.Errorf("%s: the proxy's decision has changed: %s", source, asJSON(d))
			}
		}
	}
}

func TestHeadersAreHiddenByTheirNameAndCookiesAlsoByTheirLength(t *testing.T) {
	ring := record.NewRing(1)
	for _, c := range []struct {
		name, value        string
		isCookie, isHidden bool
	}{
		{"token", "madeup", false, true},
		{"group", "madeup", true, false},
		{"group", "madeup-0123456789", true, true},
		{"group", "madeup-0123456789", false, false},
		{"login", "madeup", false, false},
		{"login", "madeup", true, true},
	} {
		n := &scripting.Inputs{Headers: []input.NamedValue{{Name: c.name, Value: c.value, Present: true}}}
		if c.isCookie {
			n.Headers, n.Cookies = nil, n.Headers
		}
		ring.Add("v1", nil, n, scripting.Decision{Cluster: "one"})
		if got := asJSON(ring.Entries()); strings.Contains(got, "madeup") == c.isHidden {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestCredentialsAreFoundByTheirForm(t *testing.T) {
	for _, text := range []string{"https://shop/?a=1&token=madeup", `{"access_token":"madeup"}`, `{"pin":7.25}`, "use sk_test_madeup123"} {
		d := record.NewSecrets(nil, nil).Masker().Decision(scripting.Decision{Respond: &scripting.Respond{Body: text}})
		if body := d.Respond.Body; !record.Hidden(body) || strings.Contains(body, "madeup") || strings.Contains(body, "7.25") {
			t.Errorf("%s became %s", text, body)
		}
	}
}

func TestReplayThatDependsOnAHashedBodyValueIsUnknown(t *testing.T) {
	script := load(t, `function route(req) { return req.json?.code === 'madeup' ? 'one' : 'two'; }`, record.NewRing(1), allHealthy())
	n := &scripting.Inputs{Has: input.ReadJSON, JSON: `{"code":"madeup"}`}
	e := record.NewSecrets(map[string]string{"SECRET": "madeup"}, nil).Masker().Entry("v1", n, scripting.Decision{Cluster: "one"})
	if replayed := e.Replay(trialOf(t, script), allHealthy()); fmt.Sprint(replayed.Unknown) != "[req.json]" {
		t.Errorf("%+v", replayed)
	}
}

func TestRecordingADecisionWithoutCredentialsAllocatesNothing(t *testing.T) {
	ring, d := record.NewRing(1), repeating("text")
	d.Err = nil
	n := &scripting.Inputs{Has: input.ReadQuery, RawQuery: "a=1&b=2", Headers: []input.NamedValue{{Name: "X-A", Value: "beta"}}}
	if allocations := testing.AllocsPerRun(1000, func() { ring.Add("v1", nil, n, d) }); allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func FuzzMasker(f *testing.F) {
	f.Add(`{"a":"`, `"}`)
	f.Add("/x?a=", "&token=MADE")
	f.Add("hash:", "123456")
	f.Fuzz(func(t *testing.T, before, after string) {
		const value = "MADEUPWORD"
		d := record.NewSecrets(map[string]string{"TOKEN": value}, nil).Masker().Decision(repeating(before + value + after))
		if got := fmt.Sprint(record.DecisionOf(d), record.Effects(d)); strings.Contains(got, value) {
			t.Error(got)
		}
	})
}

func TestEachSecretInAVariableIsHidden(t *testing.T) {
	const word, random = "madeupword", "Zq7madeupW9xK2mP4"
	for name, value := range map[string]string{
		"DB_URL": "postgres://u:a!%40" + word + "@kept/d", "JDBC_URL": "jdbc:mysql://u:" + word + "@kept/d", "MONGO_URL": "mongodb://u:" + word + "@a:1,b/d",
		"SENTRY_DSN": "http://" + word + "@kept/1", "SQL": "Server=kept;Password=" + word, "SETTINGS": `{"token": "` + word + `"}`,
		"API_TOKENS": "aaaabbbbccccddddeeee," + word, "SECRETS": `{"keptname":"` + word + `"}`, "HOOK": "https://kept/" + random,
		"OPENAI_KEY_2": word, "OPENAI_KEY2": word, "OPENAI_KEYS": word, "GITHUB_PAT": word, "ANY": random,
	} {
		part := regexp.MustCompile(`[\w!%]*madeup\w*`).FindString(value)
		m := record.NewSecrets(map[string]string{name: value, "REGION": "keptname-europe-west1"}, nil).Masker()
		if got := m.Text("/bot" + part + "/keptname-europe-west1 " + value); strings.Contains(got, "madeup") || !strings.Contains(got, "/keptname-europe-west1") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestACredentialInsideAnotherValueIsHidden(t *testing.T) {
	header := func(name, value string) []input.NamedValue {
		return []input.NamedValue{{Name: name, Value: value, Present: true}}
	}
	var many record.Secrets
	for i := range 300 {
		many = append(many, fmt.Sprint("secret", i))
	}
	for _, n := range []scripting.Inputs{
		{Headers: header("X-Target", "http://ann:madeupword@shop/")},
		{Headers: header("Sec-WebSocket-Protocol", "access_token, madeupword")},
		{Headers: header("X-Api-Key", "madeupword"), Clusters: []input.ClusterHealth{{Name: "madeupword"}}},
		{RawQuery: "next=%2Fcb%3Faccess_token%3Dmadeupword"},
		{RawQuery: "a=1&next=/cb?access_token=madeupword"},
		{RawQuery: "state=" + url.QueryEscape(`{"password":"madeupword"}`)},
		{JSON: `{"arguments":"{\"password\": \"madeupword\"}"}`},
	} {
		ring := record.NewRing(1)
		n.Has = input.ReadQuery | input.ReadJSON
		ring.Add("v1", many, &n, scripting.Decision{Path: "/madeupword"})
		if got := asJSON(ring.Entries()); strings.Contains(got, "madeup") {
			t.Error(got)
		}
	}
}

func TestARuleIsMaskedAlsoAfterAResponse(t *testing.T) {
	mask, n := record.NewSecrets(map[string]string{"TOKEN": "madeup"}, nil).Mask(), &scripting.Inputs{Headers: []input.NamedValue{{Name: "X-A", Value: "beta"}}}
	d := repeating("a madeup")
	d.On = append(d.On, decision.Reaction{Response: 503})
	d = mask(n, d)
	for _, status := range []int{429, 503} {
		if next, _ := d.React(status); !record.Hidden(next.MaskedRule) || next.Rule != "a madeup" {
			t.Errorf("%d: %q is shown as %q", status, next.Rule, next.MaskedRule)
		}
	}
}

func TestMaskingARuleWithoutCredentialsAllocatesNothing(t *testing.T) {
	mask, n := record.NewSecrets(map[string]string{"TOKEN": "madeup"}, nil).Mask(), &scripting.Inputs{Headers: []input.NamedValue{{Name: "X-A", Value: "beta"}}}
	if allocations := testing.AllocsPerRun(1000, func() { mask(n, scripting.Decision{Rule: "tenant beta"}) }); allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
