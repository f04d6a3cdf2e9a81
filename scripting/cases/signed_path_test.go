package cases_test

import (
	"testing"

	"outrider/scripting/bundle"
)

func TestASignatureOverAnAmbiguousPathHolds(t *testing.T) {
	for _, signed := range []string{"req.path", "req.path.slice(2)", "req.url.split('?')[0]", "encodeURIComponent(req.path)", "JSON.stringify(req.path)"} {
		built, err := bundle.Build(write(t, "route.js", `import { createHmac } from 'node:crypto';
export default defineRoute((req) => {
  const signature = createHmac('sha256', 'key').update(`+signed+`).digest('hex');
  return req.query.get('s') === signature ? { cluster: 'one', path: req.path } : { respond: { body: signature } };
});`), bundle.Options{})
		if err != nil {
			t.Fatal(err)
		}
		s := subject("")
		s.Source, s.Options.Guard = built.Source, true
		if err := runJS(t, s, `for (const path of ['/d/2027//a', '/d/team%2Fa', '/d/a%5Cb', '/d/./a%2Epdf']) test(path, () => {
  const signature = route(request('GET ' + path)).respond.body;
  expect(route(request('GET ' + path + '?s=' + signature))).toEqual({ cluster: 'one', path });
});`).Err(); err != nil {
			t.Errorf("%s: %v", signed, err)
		}
	}
}
