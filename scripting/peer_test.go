package scripting

import "testing"

func TestReadsPeerNamesThePlace(t *testing.T) {
	for body, want := range map[string]string{
		"return req.peer":                         "route.js:1:39 reads req.peer",
		"const { peer } = req; return peer":       "route.js:1:36 reads req.peer",
		"return req.query.peer ?? req.json?.peer": "",
	} {
		if got := load(t, route(body), oneWorker).ReadsPeer(); got != want {
			t.Errorf("%s: %q, want %q", body, got, want)
		}
	}
}
