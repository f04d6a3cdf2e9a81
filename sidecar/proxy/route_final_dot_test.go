package proxy_test

import (
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/proxy"
)

// dotDropper checks the host without its final dot.
type dotDropper struct{ proxy.Fixed }

func (d dotDropper) Route(r *proxy.Request) proxy.Decision {
	r.DropFinalDot()
	return d.Fixed.Route(r)
}

func TestTheBackendGetsTheHostAsTheRouterHasCheckedIt(t *testing.T) {
	t.Parallel()
	const repeated = "X-Forwarded-Host: b., A.:81\r\nHost: a.\r\nX-Forwarded-Host: a..\r\n"
	for _, row := range []struct {
		target, fields string
		options        []option
		want           string // Host, and each X-Forwarded-Host
	}{
		{"/", "Host: A.b.:81\r\n", nil, "A.b:81|A.b:81"},
		{"/", "Host: a..\r\n", nil, "a|a"},
		{"/", "Host: a:81\r\n", nil, "a:81|a:81"},
		{"/", "Host: .\r\n", nil, ".|."},
		{"/", "Host: [::1]:81\r\n", nil, "[::1]:81|[::1]:81"},
		{"http://a.:81/", "Host: b.\r\n", nil, "a:81|a:81"},
		{"http://a./", "Host: a.\r\n", nil, "a|a"},
		{"/", repeated, nil, "a|a"},
		{"/", repeated, []option{trusting}, "a|b., A:81|a"},
		{"/", repeated, []option{forwarding(proxy.Off)}, "a|b., A.:81|a.."},
	} {
		backend := newUpstream(t, answers("HTTP/1.1 204 No Content\r\n\r\n"))
		s := newSidecar(t, append(slices.Clone(row.options), to(backend))...)
		s.reroute(dotDropper{proxy.Fixed{Cluster: s.cluster}})
		s.exchange(t, "GET "+row.target+" HTTP/1.1\r\n"+row.fields+"\r\n")
		var got []string
		for line := range strings.SplitSeq(backend.got(), "\r\n") {
			if name, value, _ := strings.Cut(line, ": "); strings.HasSuffix(name, "Host") {
				got = append(got, value)
			}
		}
		if strings.Join(got, "|") != row.want {
			t.Errorf("%s %q: the backend got %q, want %s", row.target, row.fields, got, row.want)
		}
	}
}

// checkSaver saves each request as a check, which it does before the proxy has removed the dot.
type checkSaver struct {
	dotDropper
	saved chan *proxy.SavedCheck
}

func (c checkSaver) Route(r *proxy.Request) proxy.Decision {
	d := c.dotDropper.Route(r)
	c.saved <- r.SaveCheck(d)
	return proxy.Decision{Respond: &proxy.Respond{Status: 204}}
}

func TestARepeatedCheckHasTheHostAsTheRouterHasCheckedIt(t *testing.T) {
	t.Parallel()
	backend := newUpstream(t, answers("HTTP/1.1 204 No Content\r\n\r\n"))
	s := newSidecar(t, to(backend))
	router := checkSaver{dotDropper{proxy.Fixed{Cluster: s.cluster}}, make(chan *proxy.SavedCheck, 1)}
	s.reroute(router)
	s.exchange(t, "GET / HTTP/1.1\r\nHost: a.\r\n\r\n")
	if _, err := (<-router.saved).Repeat(t.Context(), s.cluster, 1000); err != nil {
		t.Fatal(err)
	}
	if got := backend.got(); !strings.Contains(got, "\r\nHost: a\r\n") {
		t.Errorf("the backend got %q", got)
	}
}
