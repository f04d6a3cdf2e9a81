package app_test

import "testing"

func TestTheBackendGetsNoQueryThatTheScriptHasEmptied(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "one")
	b.does(tellsRequest)
	const script = `function route(req) {
  const url = new URL(req.url);
  url.searchParams.delete('api_key');
  return { cluster: 'one', path: url.pathname + url.search };
}`
	s := startScript(t, script, twoClusters([]*backend{b}, []*backend{b}, seldom))
	expectText(t, s.get("/report?api_key=k1").body, "GET /report host=")
	expectText(t, s.get("/report?api_key=k1&year=7").body, "GET /report?year=7 host=")
}
