package scripting

import (
	"fmt"
	"strings"
	"testing"
)

func TestACopyOfTheClientsHeadersIsNoEdit(t *testing.T) {
	for _, c := range []struct {
		headers string
		sent    []string
		want    string
	}{
		{"req.headers", []string{"x-user", "eve"}, "[]"},
		{"{ ...req.headers, 'X-User': 'ann' }", []string{"x-user", "eve", "x_user", "eve"}, "[{X-User [ann]}]"},
		{"{ ...req.headers, 'X-User': 'ann' }", []string{"x-user", "ann", "connection", "x-user"}, "[{X-User [ann]}]"},
		{"{ 'X-User': 'ann', ...req.headers }", []string{"x-user", "eve"}, "[{X-User [ann]}]"},
		{"{ ...req.headers, 'X-User': null }", []string{"x-user", "eve"}, "[{X-User []}]"},
		{"new Map([...req.headers, ['X-User', 'ann']])", []string{"x-user", "eve"}, "[{X-User [ann]}]"},
		{"{ ...req.headers, 'x-user': 'ann' }", []string{"x-user", "eve", "x_user", "eve"}, "[{x-user [ann]}]"},
		{"{ ...req.headers, 'x-user': 'ann' }", []string{"x-user", "ann", "x_user", "eve"}, "[{x-user []}]"},
		{"{ ...req.headers, 'x-user': 'ann' }", []string{"x-user", "ann", "connection", "close, X-User"}, "[{x-user [ann]}]"},
		{"{ ...req.headers }", []string{"x_forwarded_for", "10.0.0.2", "connection", "x-forwarded-for, host", "get", "1", "x-name", "\xff"}, "[]"},
		{"{ 'x-forwarded-for': req.headers['x-forwarded-for'] }", nil, "[{x-forwarded-for [10.0.0.1]}]"},
	} {
		r := get("/").with("host", "shop").with("content-length", "0").with("via", "1.1 a").with("x-forwarded-for", "10.0.0.1")
		for i := 0; i < len(c.sent); i += 2 {
			r.with(c.sent[i], c.sent[i+1])
		}
		d := load(t, route("return { cluster: 'one', requestHeaders: "+c.headers+" }"), oneWorker).Route(r)
		if got := fmt.Sprint(d.RequestHeaders); got != c.want || d.Err != nil {
			t.Errorf("%s for %q: got %s (%v), want %s", c.headers, c.sent, got, d.Err, c.want)
		}
	}
}

func TestAURLIsAHeaderValue(t *testing.T) {
	s := load(t, route(`const url = new URL('/log in', req.url); url.searchParams.set('to', req.path);
		if (req.path === '/a') return { respond: { status: 302, headers: { Location: url } } };
		return { cluster: 'one', requestHeaders: { 'X-Url': url }, responseHeaders: { Link: [url] } }`))
	if d := s.Route(get("/a")); d.Err != nil || !strings.Contains(fmt.Sprint(d.Respond), "http://example.com/log%20in?to=%2Fa") {
		t.Errorf("got %+v", d)
	}
	d := s.Route(get("/b"))
	if got, want := fmt.Sprint(d.RequestHeaders, d.ResponseHeaders), "[{X-Url [http://example.com/log%20in?to=%2Fb]}] [{Link [http://example.com/log%20in?to=%2Fb]}]"; got != want {
		t.Errorf("got %s (%v), want %s", got, d.Err, want)
	}
}
