package cases_test

import (
	"net/http"
	"testing"

	"outrider/scripting"
	"outrider/scripting/cases"
)

const awaiting = `
function route(req, ctx) {
  const user = req.token('user');
  if (!user) return { respond: { status: 401 } };
  const may = ctx.ask('two', { headers: { 'X-User': user.sub } });
  if (may.status !== 200) return { respond: { status: 403, body: String(may.json?.why) } };
  return { cluster: 'one', mirror: may.headers['x-new'] ? 'canary' : null };
}`

func awaitingSubject() cases.Subject {
	s := subject(awaiting)
	s.Options.Tokens = []string{"user"}
	return s
}

func TestTableMocksTokensAndSubrequests(t *testing.T) {
	report := run(t, awaitingSubject(), `
- { request: GET /, expect: { respond: 401 } }
- { request: GET /, headers: { Authorization: Bearer x }, expect: { respond: 401 } }
- { request: GET /, token: { user: { sub: ann } }, expect: { cluster: one, mirror: null } }
- { request: GET /, token: { user: { sub: ann } }, ask: { two: 403 }, expect: { respond: { status: 403, body: undefined } } }
- { request: GET /, token: { user: { sub: ann } }, ask: { two: { status: 404, json: { why: gone } } }, expect: { respond: { body: gone } } }
- { request: GET /, token: { user: { sub: ann } }, ask: { two: { headers: { X-New: 1 } } }, expect: { cluster: one, mirror: canary } }
`)
	if err := report.Err(); err != nil {
		t.Error(err)
	}
	report = run(t, awaitingSubject(), "- { request: GET /, token: { user: {} }, expect: { cluster: one, mirror: two } }\n")
	mustContain(t, text(t, report), "mirror", `expected "two"`)
}

func TestTableExpectsTheFieldsThatAMirrorIgnores(t *testing.T) {
	s := subject("function route() { return { cluster: 'one', mirror: { cluster: 'two', ignore: ['at', 'items[].id'] } } }")
	report := run(t, s, `
- { request: GET /, expect: { mirror: two } }
- { request: GET /, expect: { mirror: { cluster: two, ignore: ['items[].id', at] } } }
`)
	if err := report.Err(); err != nil {
		t.Error(err)
	}
	report = run(t, s, "- { request: GET /, expect: { mirror: { ignore: [] } } }\n")
	mustContain(t, text(t, report), "mirror.ignore", "items[].id")
}

func TestJavaScriptTestsMockTokensAndSubrequests(t *testing.T) {
	report := runJS(t, awaitingSubject(), `
const ann = { token: { user: { sub: 'ann' } } };
test('none', () => expect(route(request('GET /'))).toMatchObject({ respond: { status: 401 } }));
test('a token', () => expect(route(request('GET /', ann))).toMatchObject({ cluster: 'one' }));
test('a refusal', () => expect(route(request('GET /', ann), context({ ask: { two: 500 } }))).toMatchObject({ respond: { status: 403 } }));
test('an answer', () => expect(route(request('GET /', ann), context({ ask: { two: { headers: { 'x-new': '1' } } } }))).toMatchObject({ mirror: 'canary' }));
`)
	if err := report.Err(); err != nil {
		t.Errorf("%v\n%s", err, text(t, report))
	}
}

func TestTablesNameKnownTokensAndClusters(t *testing.T) {
	for table, want := range map[string]string{
		"- { request: GET /, token: { usr: {} }, expect: one }":          `the configuration has no token "usr"; did you mean "user"?`,
		"- { request: GET /, token: { user: ann }, expect: one }":        "expected the claims of the token here, such as { sub: ann }, not text",
		"- { request: GET /, ask: { tow: 200 }, expect: one }":           `ask: there is no cluster "tow"; did you mean "two"?`,
		"- { request: GET /, expect: { mirror: { ignore: [a..b] } } }":   `"a..b" is not the path of a field; a key is missing`,
		"- { request: GET /, ask: { two: 20 }, expect: one }":            `"20" is not a status`,
		"- { request: GET /, ask: { two: { code: 200 } }, expect: one }": `ask has no key "code"`,
	} {
		_, err := cases.Run(t.Context(), []string{write(t, "route.test.yaml", table)}, awaitingSubject())
		if err == nil {
			t.Errorf("%s: no error", table)
			continue
		}
		mustContain(t, err.Error(), want)
	}
}

func TestAppendedCaseKeepsItsMocks(t *testing.T) {
	file := write(t, "route.test.yaml", "")
	row := cases.Row{
		Spec:    cases.RequestSpec{Line: "GET /", Tokens: map[string]string{"user": `{"sub":"ann"}`}},
		Replies: map[string]string{"two": scripting.NewAnswer(404, http.Header{"X-A": {"b"}}, []byte(`{"why":"gone"}`))},
		Expect:  cases.Expectation{Respond: &cases.ExpectedResponse{Status: 403, Body: new("gone")}},
	}
	if err := cases.Append(file, row); err != nil {
		t.Fatal(err)
	}
	report, err := cases.Run(t.Context(), []string{file}, awaitingSubject())
	if err != nil || report.Err() != nil {
		t.Errorf("%v %v\n%s", err, report.Err(), read(t, file))
	}
}

func TestCookiesOfAMockedResponseStaySeparate(t *testing.T) {
	s := subject(`function route(req, ctx) {
  const { headers } = ctx.ask('two');
  return { respond: { status: 302, headers: { Location: headers.get('location'), 'Set-Cookie': headers.getSetCookie() } } };
}`)
	report := run(t, s, `
- { request: GET /, expect: { respond: { headers: { Location: null, Set-Cookie: null } } } }
- request: GET /
  ask: { two: { headers: { Location: /in, Set-Cookie: [a=1, b=2] } } }
  expect: { respond: { headers: { Location: /in, Set-Cookie: [a=1, b=2] } } }
`)
	if err := report.Err(); err != nil {
		t.Error(err)
	}
	report = runJS(t, s, `test('two cookies', () => {
  const ctx = context({ ask: { two: { headers: { 'Set-Cookie': ['a=1', 'b=2'] } } } });
  expect(JSON.stringify(route(request('GET /'), ctx))).toContain('["a=1","b=2"]');
});`)
	if err := report.Err(); err != nil {
		t.Errorf("%v\n%s", err, text(t, report))
	}
	replies, err := cases.ParseReplies(map[string]string{"two": `{"headers":{"Set-Cookie":["a=1","b=2"],"X-A":"b"}}`})
	if want := `{"status":200,"headers":{"set-cookie":["a=1","b=2"],"x-a":"b"}}`; err != nil || replies["two"] != want {
		t.Errorf("got %s, %v; want %s", replies["two"], err, want)
	}
}

func TestJavaScriptTestsCanSendSeveralSpellingsOfAHeader(t *testing.T) {
	s := subject(`function route(req, ctx) { return ctx.ask('two', { headers: { ...req.headers, x_user: 'ann' } }).status === 200 ? 'one' : null; }`)
	report := runJS(t, s, `test('both', () => expect(route(request('GET /', { headers: { 'X-User': 'root' } }))).toBe('one'));`)
	if err := report.Err(); err != nil {
		t.Errorf("%v\n%s", err, text(t, report))
	}
}

func TestTablesExpectListsOfLimitsAndEncodedLocations(t *testing.T) {
	s := subject(`function route(req) {
  if (req.ipIn('10.0.0.0/8')) return 'one';
  return { respond: { status: 302, headers: { Location: '/é' } }, responseHeaders: { A: 'b' }, limit: [{ rate: '1/s' }, { rate: '9/2h', key: 'k' }] };
}`)
	for expect, passes := range map[string]bool{
		"limit: [1/s, { rate: 9/2h, key: k }]": true, "limit: 1/s": false, "limit: [1/s, 9/h]": false, "limit: [1/s, 9/2h, 1/s]": false, "limit: []": false,
		"clientHeaders: { A: b, Location: /%C3%A9 }": true, "respond: { headers: { Location: /é } }": true, "respond: { headers: { Location: /e } }": false,
	} {
		if err := run(t, s, "- { request: GET /, expect: { "+expect+" } }\n").Err(); (err == nil) != passes {
			t.Errorf("%s: %v", expect, err)
		}
	}
	if err := runJS(t, s, "test('inside', () => expect(route(request('GET /', { ip: '10.1.1.1' }))).toBe('one'));").Err(); err != nil {
		t.Error(err)
	}
	limits := &cases.ExpectedLimit{Rate: new("1/s"), Next: &cases.ExpectedLimit{Rate: new("9/2h"), Key: new("k")}}
	if err := cases.Append(write(t, "route.test.yaml", ""), cases.Row{Spec: cases.RequestSpec{Line: "GET /"}, Expect: cases.Expectation{Limit: limits}}); err != nil {
		t.Error(err)
	}
}

func TestTestsSeeTheRefusalOfAnAmbiguousPath(t *testing.T) {
	s := subject(`function route(req) { try { return req.pathIn('/admin') ? 'two' : 'one' } catch { return 'one' } }`)
	if err := run(t, s, "- { request: GET /Admin, expect: { respond: 400, rule: ambiguous path } }\n").Err(); err != nil {
		t.Error(err)
	}
	if err := runJS(t, s, `test('paths', () => {
  expect(route(request('GET /Admin')).respond.status).toBe(400);
  expect(route(request('GET /admin'))).toBe('two');
});`).Err(); err != nil {
		t.Error(err)
	}
}

func TestTestsDecideEachReadingOfAPath(t *testing.T) {
	s := subject(`function route(req, ctx) {
  const isPrivate = req.path.startsWith('/private/');
  ctx.ask('two');
  return isPrivate ? { respond: { status: 401 } } : Math.random() < 0.5 ? 'one' : 'two';
}`)
	s.Options.Guard = true
	if err := run(t, s, "- { request: GET /%70rivate/a, ask: { two: { status: 200 } }, expect: { respond: 400, rule: ambiguous path } }\n").Err(); err != nil {
		t.Error(err)
	}
	if err := runJS(t, s, `test('paths', () => {
  const req = request('GET /%70rivate/a');
  expect(route(req).respond.status).toBe(400);
  expect(req.path).toBe('/%70rivate/a');
  expect(route(req).respond.status).toBe(400);
  const clusters = Array.from({ length: 30 }, () => route(request('GET /a//b')));
  expect([...new Set(clusters)].sort()).toEqual(['one', 'two']);
});`).Err(); err != nil {
		t.Error(err)
	}
}

func TestJavaScriptTestsSeeAnUnfinishedCheck(t *testing.T) {
	s := subject(`async function verify(key) { if (key !== 'good') throw new Error('no') }
function route(req) { try { verify(req.query.key) } catch { return { respond: { status: 401 } } } return 'one' }`)
	if err := runJS(t, s, `test('keys', () => {
  expect(() => route(request('GET /'))).toThrow('req.token');
  expect(route(request('GET /?key=good'))).toBe('one');
});`).Err(); err != nil {
		t.Error(err)
	}
}

func TestTestsGiveTheTextOfAResponse(t *testing.T) {
	s := subject("function route(req, ctx) { const r = ctx.ask('two'); return { respond: { body: `${r.text} ${r.json?.a}` } }; }")
	for _, report := range []*cases.Report{run(t, s, `
- { request: GET /, expect: { respond: { body: " undefined" } } }
- { request: GET /, ask: { two: { text: a=1 } }, expect: { respond: { body: a=1 undefined } } }
- { request: GET /, ask: { two: { text: '{"a": 1}' } }, expect: { respond: { body: '{"a": 1} 1' } } }
- { request: GET /, ask: { two: { json: { a: 1 } } }, expect: { respond: { body: '{"a":1} 1' } } }
`), runJS(t, s, `
const bodyFor = (two) => route(request('GET /'), context({ ask: { two } })).respond.body;
test('a text', () => expect(bodyFor({ text: 'a=1' })).toBe('a=1 undefined'));
test('JSON as a text', () => expect(bodyFor({ text: '{"a": 1}' })).toBe('{"a": 1} 1'));
test('JSON', () => expect(bodyFor({ json: { a: 1 } })).toBe('{"a":1} 1'));
test('a number', () => expect(() => bodyFor({ text: 1 })).toThrow('expected a string'));
`)} {
		if err := report.Err(); err != nil {
			t.Error(err)
		}
	}
}
