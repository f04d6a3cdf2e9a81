package scripting

import "testing"

func TestOriginHasThePortThatTheClientUsed(t *testing.T) {
	s := load(t, "function route(req) { return { respond: { body: `${req.origin} ${req.url}` } } }")
	for _, c := range []struct{ scheme, host, field, want string }{
		{"http", "shop", "Shop:6188", "http://shop:6188"},
		{"http", "shop", "shop", "http://shop"},
		{"http", "shop", "shop:", "http://shop"},
		{"http", "shop", "shop:080", "http://shop"},
		{"http", "shop", "shop:443", "http://shop:443"},
		{"https", "shop", "shop:443", "https://shop"},
		{"http", "[::1]", "[::1]:81", "http://[::1]:81"},
		{"http", "[::1]", "[::1]", "http://[::1]"},
		{"http", "shop", "other:81", "http://shop"},
		{"http", "shop", "shop:99999", "http://shop"},
	} {
		r := get("/x").with("Host", c.field)
		r.scheme, r.host = c.scheme, c.host
		if got, want := s.eval(t, r), c.want+" "+c.scheme+"://"+c.host+"/x"; got != want {
			t.Fatalf("Host %s: got %s, want %s", c.field, got, want)
		}
	}
	if s.messages() != "" {
		t.Error(s.messages())
	}
}

func TestURLOfARequestWithoutHostHasTheRightPath(t *testing.T) {
	r := get("/admin/users")
	r.host = ""
	got := load(t, "function route(req) { return { respond: { body: `${new URL(req.url).pathname} ${req.origin} [${req.host}]` } } }").eval(t, r)
	if want := "/admin/users http://localhost []"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// dotted is a request that notes whether its backend has to get the host without a final dot.
type dotted struct {
	*req
	dropped bool
}

func (d *dotted) DropFinalDot() { d.dropped = true }

func TestReadingTheHostInAnyWayDropsItsFinalDot(t *testing.T) {
	for _, c := range []struct {
		expression, host, field, want string
		dropped                       bool
	}{
		{"req.host", "shop.", "shop.:81", "shop", true},
		{"req.host", "shop..", "shop..", "shop", true},
		{"req.url", "shop.", "shop.:81", "http://shop/x", true},
		{"req.host", "shop", "shop", "shop", false},
		{"req.host", ".", ".", ".", false},
		{"req.origin", "shop.", "shop.:81", "http://shop:81", true},
		{"req.headers.get('Host')", "shop.", "Shop.:81", "Shop:81", true},
		{"({ ...req.headers }).host", "shop.", "shop.", "shop", true},
		{"req.headers.host", "other", "shop.", "shop.", false}, // the request target names another host
		{"req.path", "shop.", "shop.", "/x", false},
		{"req.origin", "shop", "shop.:81", "http://shop:81", false}, // an outbound call
	} {
		r := &dotted{req: get("/x").with("Host", c.field)}
		r.host = c.host
		CopyRequest(r)
		d := load(t, "function route(req) { return { respond: { body: "+c.expression+" } } }").Route(r)
		if d.Respond.Body != c.want || r.dropped != c.dropped {
			t.Errorf("%s of %s is %s, want %s; the dot is dropped: %v", c.expression, c.field, d.Respond.Body, c.want, r.dropped)
		}
	}
}
