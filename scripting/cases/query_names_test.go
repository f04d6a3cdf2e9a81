package cases_test

import (
	"testing"

	"outrider/scripting/bundle"
	"outrider/scripting/cases"
)

func TestAParameterNamedLikeAMethodIsDataInACopy(t *testing.T) {
	for _, copied := range []string{
		"{ ...q }", "(({ b, ...rest }) => rest)(q)", "{ a: q.get('a'), ...q }", "Object.assign({}, q)", "Object.fromEntries(Object.entries(q))", "Object.fromEntries(q)",
		"JSON.parse(JSON.stringify(q))", "Object.fromEntries(new URLSearchParams(q))",
		"Object.fromEntries(Object.keys(q).map((name) => [name, q[name]]))",
		"(() => { const all = {}; for (const name in q) if (q.has(name) && q?.get(name)) all[name] = q[name]; return all })()",
	} {
		route := "function route(req) { const q = req.query, copy = " + copied + `;
  const has = q.has, list = [q], i = 0;
  list[i].get('a'); list[i]?.get('a'); req['query'].has('a');
  return { respond: { body: [copy.a, copy.has, copy.get, q.get('has'), has('a'), q.toString()].join(' ') } } }`
		built, err := bundle.Build(write(t, "route.js", "export default "+route), bundle.Options{})
		if err != nil {
			t.Fatal(err)
		}
		bundled := subject("")
		bundled.Source = built.Source
		for _, s := range []cases.Subject{subject(route), bundled} {
			if err := run(t, s, `- { request: "GET /?a=1&has=2&get=3", expect: { respond: { body: "1 2 3 2 true a=1&has=2&get=3" } } }`).Err(); err != nil {
				t.Errorf("%s: %v", copied, err)
			}
		}
	}
}
