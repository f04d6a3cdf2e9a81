package scripting

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"outrider/scripting/internal/engine/chars"
)

const forbidden = "{ respond: { status: 403 } }"

// targetOf returns the cluster of a decision, or else the rule of a doubt with its status, or the status.
func targetOf(d Decision) string {
	if d.Respond == nil {
		return cmp.Or(d.Cluster, d.Outcome.String())
	}
	return strings.TrimSpace(fmt.Sprint(d.Respond.Status, " ", d.Rule))
}

// withStatuses makes each cluster respond with its status.
func withStatuses(asked *[]Question, statuses map[string]int) func(*Options) {
	return func(o *Options) {
		o.Ask = func(_ LiveRequest, q Question) (string, *Respond) {
			*asked = append(*asked, q)
			return NewAnswer(cmp.Or(statuses[q.Cluster], http.StatusOK), nil, nil), nil
		}
	}
}

func TestAGuardAlsoDecidesTheOtherMeaningOfAValue(t *testing.T) {
	const refused, inTable = "400 ambiguous value", "return ({ k1: 'ann' })[%s] ? 'one' : " + forbidden
	const isAnn = "return %s === 'ann' ? 'one' : " + forbidden
	signed := fmt.Sprintf("return ctx.hash('/files/' + req.query.get('f')) === %v ? 'one' : %s", chars.Hash("/files/toString"), forbidden)
	for _, c := range []struct {
		body    string
		request *req
		want    string
	}{
		{fmt.Sprintf(isAnn, "req.query.get('u')"), get("/?u=ann&u=bob"), refused},
		{fmt.Sprintf(isAnn, "req.query.u"), get("/?u=ann&u=ann&tag=a&tag=b"), "one"},
		{fmt.Sprintf(isAnn, "new URL(req.url).searchParams.get('u')"), get("/?u=ann&u=bob"), refused},
		{fmt.Sprintf(isAnn, "req.query.getAll('u')[0]"), get("/?u=ann&u=bob"), "one"},
		{"return req.query.get('v') === '1' ? 'one' : 'two'", get("/?v=1&v=2"), "one"},
		{"return req.path.startsWith('/pay') && req.query.get('u') !== 'ann' ? " + forbidden + " : 'one'", get("/PAY?u=ann&u=bob"), refused},
		{signed, get("/?f=toString&f=to/String"), refused},

		{fmt.Sprintf(inTable, "req.headers.get('x-key')"), get("/").with("X-Key", "constructor"), refused},
		{fmt.Sprintf(inTable, "req.headers.authorization.slice(7)"), get("/").with("Authorization", "Bearer __proto__"), refused},
		{fmt.Sprintf(inTable, "req.cookies.get('s').toLowerCase()"), get("/").with("Cookie", "s=CONSTRUCTOR"), refused},
		{fmt.Sprintf(inTable, "req.query.get('key')"), get("/?key=valueOf"), refused},
		{fmt.Sprintf(inTable, "Object.fromEntries(new URL(req.url).searchParams).key"), get("/?key=valueOf"), refused},
		{fmt.Sprintf(inTable, "req.query.get('key')"), get("/?key=k1"), "one"},
		{"return { respond: { status: ({})[req.query.get('key')] ? 204 : 401 } }", get("/?key=toString"), refused},
		{"return ({})[req.cookies.s] ? 'one' : 'two'", get("/").with("Cookie", "s=constructor"), refused},
		{"return { cluster: { one: 1, two: 0 }, hashKey: req.cookies.s }", get("/").with("Cookie", "s=constructor"), "one"},
		{`return /^\w+$/.test(req.query.get('q')) ? { cluster: 'one', hashKey: req.query.get('q') } : ` + forbidden, get("/?q=constructor"), "one"},
		{signed, get("/?f=toString"), "one"},
	} {
		if got := targetOf(load(t, route(c.body), guarding).Route(c.request)); got != c.want {
			t.Errorf("%s\n%+v: got %s, want %s", c.body, c.request, got, c.want)
		}
		if got := targetOf(load(t, route(c.body)).Route(c.request)); got == refused {
			t.Errorf("%s: a script that is no guard refuses", c.body)
		}
	}
}

func TestNoPostIsSentTwiceForADoubt(t *testing.T) {
	for target, want := range map[string]string{"/?u=ann&u=bob": "400 ambiguous value", "/?u=constructor": "one", "/a/../b?u=ann": "400 ambiguous path"} {
		var asked []Question
		s := load(t, route("ctx.ask('two', { method: 'POST', body: req.path + req.query.get('u') }); return { cluster: 'one', path: req.cleanPath }"), guarding, withAnswers(&asked))
		if got := targetOf(s.Route(get(target))); got != want || len(asked) != 1 {
			t.Errorf("%s: got %s after %v, want %s", target, got, asked, want)
		}
	}
}

func TestAGuardDoesNotPassBecauseItsServerHasFailed(t *testing.T) {
	const refused, ask = "503 failed subrequest", "let { status } = ctx.ask('two');"
	const check = "if (status === 401 || status === 403) return " + forbidden + "; return 'one'"
	for body, want := range map[string]string{
		ask + check: refused,
		ask + "return status === 401 ? 'three' : 'one'":                                                                refused,
		ask + "return status === 403 ? " + forbidden + " : 'one'":                                                      refused,
		ask + "return status === 401 ? { respond: { status: 302, headers: { Location: '/login' } } } : 'one'":          refused,
		ask + "return { respond: { status: status === 401 ? 401 : 200 } }":                                             refused,
		ask + "if (status === 401) return " + forbidden + "; return ctx.ask('three').status === 200 ? 'one' : 'three'": refused,

		"let { status } = ctx.ask('two', { optional: true });" + check:                          "one",
		ask + "return status === 200 ? 'two' : 'one'":                                           "one",
		ask + "return status === 200 || status >= 500 ? 'one' : " + forbidden:                   "one",
		ask + "if (status >= 500) return { cluster: 'one', rule: 'degraded' };" + check:         "one",
		ask + "if (status >= 500) status = ctx.ask('three').status;" + check:                    "one",
		ask + "if (![200, 401, 403].includes(status)) ({ status } = ctx.ask('three'));" + check: "one",
		"ctx.ask('two', { optional: 'yes' }); return 'one'":                                     "exception",
	} {
		var asked []Question
		s := load(t, route(body), guarding, withStatuses(&asked, map[string]int{"two": http.StatusBadGateway}))
		if got := targetOf(s.Route(get("/"))); got != want || len(asked) > strings.Count(body, "ctx.ask") {
			t.Errorf("%s: got %s after %v, want %s", body, got, asked, want)
		}
	}
}

// A clientsReq is a request for which a client waits.
type clientsReq struct{ *req }

func (clientsReq) Origin() Origin { return Origin{UID: 1} }

func TestARefusalKeepsItsCORSHeadersAndLogsItsRemedyOnce(t *testing.T) {
	s := load(t, route("return ctx.ask('two').status === 401 ? "+forbidden+" : { cluster: 'one', responseHeaders: { 'Access-Control-Allow-Origin': '*', 'X-Own': 1 } }"),
		guarding, withStatuses(new([]Question), map[string]int{"two": http.StatusGatewayTimeout}))
	s.Route(clientsReq{get("/")})
	d := s.Route(clientsReq{get("/")})
	if got := fmt.Sprint(d.EditResponse(d.Respond.Status, d.Respond.Header[1:], "")); got != "[[Retry-After 5] [Access-Control-Allow-Origin *]]" {
		t.Errorf("got the headers %s", got)
	}
	if !strings.Contains(d.Respond.Body, "the subrequest to two has failed") || strings.Count(s.messages(), "optional: true") != 1 {
		t.Errorf("got %s, and the log:\n%s", d.Respond.Body, s.messages())
	}
}

func TestTheBackendGetsOnlyTheSpellingOfAHeaderThatAGuardHasRead(t *testing.T) {
	for body, want := range map[string]string{
		"req.headers.get('x-role'); return 'one'":                                                               "[{x-role [guest]}] []",
		"req.headers.get('x-team'); return 'one'":                                                               "[{x-team []}] []",
		"req.headers.get('x-role'); req.headers.get('X_Role'); return 'one'":                                    "[] []",
		"req.headers.get('x-role'); return { cluster: 'one', on: { 404: 'two' } }":                              "[{x-role [guest]}] [{x-role [guest]}]",
		"req.headers['x-role']; return { cluster: 'one', requestHeaders: { 'X-Role': 1 }, on: { 404: 'two' } }": "[{X-Role [1]}] [{X-Role []}]",
		"return 'one'": "[] []",
	} {
		d := load(t, route(body), guarding).Route(get("/").with("X-Role", "guest").with("X_Role", "admin").with("X_Team", "a"))
		next, _ := d.React(http.StatusNotFound)
		if got := fmt.Sprint(d.RequestHeaders, next.RequestHeaders); got != want {
			t.Errorf("%s: got %s, want %s", body, got, want)
		}
	}
}
