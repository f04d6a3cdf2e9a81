package proxy_test

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"outrider/sidecar/proxy"
)

// changed returns the default settings with one change.
func changed(change func(*proxy.Settings)) *proxy.Settings {
	s := usualSettings()
	change(&s)
	return &s
}

func TestSettingsChangeForTheNextRequestOfAConnection(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up))
	c := dialRaw(t, sc.addr)
	get := "GET //a HTTP/1.1\r\nHost: a\r\nX-Real-IP: mine\r\n\r\n"
	expectOK(t, c.send(get).response())
	if head := up.requests()[0].raw; !strings.Contains(head, "X-Outrider-Via: sidecar-under-test") {
		t.Errorf("before: %q", head)
	}
	sc.Set(changed(func(s *proxy.Settings) {
		s.Name, s.Trusted = "renamed", []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	}))
	expectOK(t, c.send(get).response())
	if head := up.requests()[1].raw; !strings.Contains(head, "X-Real-IP: mine") || !strings.Contains(head, "X-Outrider-Via: renamed") {
		t.Errorf("after: %q", head)
	}
	sc.Set(changed(func(s *proxy.Settings) { s.RefuseAmbiguousPaths, s.Limits.Fields = true, 3 }))
	if a := c.send(get).response(); a.StatusCode != 400 {
		t.Errorf("an ambiguous path is answered %d", a.StatusCode)
	}
	if a := c.send("GET /a HTTP/1.1\r\nHost: a\r\nA: 1\r\nB: 2\r\nC: 3\r\n\r\n").response(); a.StatusCode != 431 {
		t.Errorf("a fourth field is answered %d", a.StatusCode)
	}
}

func TestAListenerTakesNewSettings(t *testing.T) {
	t.Parallel()
	sc := newSidecar(t)
	c := dialRaw(t, sc.addr)
	named := asked{route: func(r *proxy.Request) proxy.Decision { return says(r.Listener()) }}
	for _, name := range []string{"first", "second"} {
		settings := sc.listener.Settings()
		settings.Name, settings.Router = name, named
		sc.listener.Set(settings)
		expectBody(t, c.send(getRoot).response(), name)
	}
}

func TestAClosingListenerFinishesItsRequestsAndAffectsNoOther(t *testing.T) {
	t.Parallel()
	answer := make(chan struct{})
	up := newWaiting(t, answer)
	sc := newSidecar(t, to(up))
	ln := listen(t)
	other := sc.another(t, ln)
	served := make(chan error, 1)
	go func() { served <- sc.Serve(ln, other) }()
	idle, busy := dialRaw(t, ln.Addr().String()), dialRaw(t, ln.Addr().String()).send(getRoot)
	stays := dialRaw(t, sc.addr)
	up.conn(0)
	until(t, "all clients", func() bool { return sc.Clients() == 3 })
	sc.Close(other)
	idle.expectEnd()
	if err := <-served; err != nil {
		t.Errorf("Serve ends with %v", err)
	}
	if nc, err := net.Dial("tcp", ln.Addr().String()); err == nil {
		_ = nc.Close()
		t.Error("a new connection was accepted")
	}
	close(answer)
	a := busy.response()
	expectOK(t, a)
	if !a.Close {
		t.Error("the response does not say that the connection ends")
	}
	busy.expectEnd()
	sc.reroute(asked{route: func(*proxy.Request) proxy.Decision { return says("still here") }})
	expectBody(t, stays.send(getRoot).response(), "still here")
}

func TestConnectionOfAClosedListenerIsClosedOnceIdle(t *testing.T) {
	t.Parallel()
	up := newUpstream(t, func(c *far) {
		c.readUntil("\r\n\r\n")
		c.write("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nok")
		c.readUntil("go on")
		c.write("ok")
	})
	sc := newSidecar(t, to(up))
	c := dialRaw(t, sc.addr).send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n")
	c.head() // without Connection: close
	sc.Close(sc.listener)
	c.send("go on")
	c.expect("okok")
	c.expectEnd()
}
