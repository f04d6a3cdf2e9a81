package scripting

import (
	"fmt"
	"slices"
	"testing"
)

func TestAReactionWithholdsTheHeadersThatEarlierDecisionsHaveEdited(t *testing.T) {
	const (
		login  = "{ 'X-User': 'bob', Authorization: null }"
		bucket = "{ Host: 'files.test', Cookie: null, Authorization: null, 'X-User': null }"
		none   = "undefined"
	)
	for _, c := range []struct {
		chain []string // the requestHeaders of each decision
		want  string   // the edits of the last one; [] removes
	}{
		{[]string{none, none}, "[]"},
		{[]string{login, none}, "[{X-User []} {Authorization []}]"},
		{[]string{login, "{ x_user: 'ann' }"}, "[{x_user [ann]} {Authorization []}]"},
		{[]string{login, "{ ...req.headers }"}, "[{X-User []} {Authorization []}]"},
		{[]string{login, "{}"}, "[]"},
		{[]string{bucket, none}, "[{X-User []}]"},
		{[]string{"{ 'Content-Type': 'text/plain' }", none}, "[{Content-Type [text/plain]}]"},
		{[]string{login, none, none}, "[{X-User []} {Authorization []}]"},
		{[]string{login, "{}", none}, "[{X-User []} {Authorization []}]"},
		{[]string{bucket, "{ 'X-Key': 'k' }", none}, "[{X-Key []} {X-User []}]"},
	} {
		code := "undefined"
		for i, step := range slices.Backward(c.chain) {
			code = fmt.Sprintf("{ cluster: 'one', requestHeaders: %s, on: %s }", step, code)
			if i > 0 {
				code = "{ 503: " + code + " }"
			}
		}
		s := load(t, route("return "+code), oneWorker)
		d := s.Route(get("/").with("X-User", "admin"))
		for range c.chain[1:] {
			d, _ = d.React(503)
		}
		if got := fmt.Sprint(d.RequestHeaders); got != c.want || d.Cluster != "one" || s.messages() != "" {
			t.Errorf("%q: %s, want %s\n%s", c.chain, got, c.want, s.messages())
		}
	}
}
