package proxy_test

import (
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"outrider/sidecar/cluster"
	"outrider/sidecar/proxy"
)

// subrequestWith returns the response to a subrequest with these fields, and what its backend has received.
func subrequestWith(t *testing.T, fields ...[2]string) (response, sent string) {
	up := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(up))
	sc.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
		text, err := r.Ask(sc.cluster, proxy.Question{Method: "GET", Target: "/auth", Header: fields})
		if err != nil {
			t.Error(err)
		}
		return says(string(text))
	}})
	return sc.ask(t, getRoot).body, up.got()
}

func TestSubrequestHasTheHostOfTheRequestUnlessItNamesOne(t *testing.T) {
	t.Parallel()
	for host, field := range map[string][2]string{"a": {"X-User", "ann"}, "auth": {"host", "auth"}} {
		response, sent := subrequestWith(t, field)
		if !strings.HasPrefix(response, "HTTP/1.1 200") || !strings.Contains(strings.ToLower(sent), "\nhost: "+host+"\r") {
			t.Errorf("with %s, the backend got %q, and the router %q", field, sent, response)
		}
	}
}

func TestSubrequestWithTwoSpellingsOfAFieldIsRefused(t *testing.T) {
	t.Parallel()
	response, sent := subrequestWith(t, [2]string{"X-User", "ann"}, [2]string{"X_User", "bob"})
	if !strings.HasPrefix(response, "HTTP/1.1 400") || sent != "" {
		t.Errorf("the backend got %q, and the router %q", sent, response)
	}
}

// subrequestResponse returns the response to a subrequest to the sidecar's cluster.
func (s *sidecar) subrequestResponse(t *testing.T, q proxy.Question) string {
	s.reroute(asked{route: func(r *proxy.Request) proxy.Decision {
		response, err := r.Ask(s.cluster, q)
		if err != nil {
			t.Error(err)
		}
		return says(string(response))
	}})
	return s.ask(t, postHello).body
}

func TestBodyOfASubrequestIsSentWithItsLength(t *testing.T) {
	t.Parallel()
	for _, buffer := range []bool{false, true} {
		for _, body := range []string{"", "é\r\n\r\nGET / HTTP/1.1\r\n\r\n", strings.Repeat("x", 64<<10)} {
			up := newUpstream(t, answers(ok))
			sc := newSidecar(t, to(up), policy(func(p *cluster.Policy) { p.Buffer = buffer }))
			response := sc.subrequestResponse(t, proxy.Question{Method: "POST", Target: "/may", Body: body})
			got := up.requests()
			if !strings.HasPrefix(response, "HTTP/1.1 200") || len(got) != 1 || got[0].body != body || got[0].Header.Get("Content-Length") != strconv.Itoa(len(body)) {
				t.Errorf("the backend got %.200q, and the router %q", up.got(), response)
			}
		}
	}
}

func TestSubrequestWithABodyIsRetriedOnlyIfItsMethodAllowsThat(t *testing.T) {
	t.Parallel()
	for method, want := range map[string]string{"POST": "HTTP/1.1 502", "PUT": "HTTP/1.1 200"} {
		var closed atomic.Bool
		closesOnce := func(c *far) {
			if r := c.request(); r != nil && closed.Swap(true) && r.body == "a=1" {
				c.write(ok)
			}
		}
		sc := newSidecar(t, to(newUpstream(t, closesOnce), newUpstream(t, closesOnce)))
		if response := sc.subrequestResponse(t, proxy.Question{Method: method, Target: "/may", Body: "a=1"}); !strings.HasPrefix(response, want) {
			t.Errorf("%s: got %q, want %s", method, response, want)
		}
	}
}

func TestBodyOfASubrequestCountsInTheMemoryOfSubrequests(t *testing.T) {
	t.Parallel()
	const room = 400<<10/4 - 48<<10
	for size, want := range map[int]string{room: "HTTP/1.1 200", room + 1: "too many subrequests"} {
		sc := newSidecar(t, to(newUpstream(t, answers(ok))), func(s *setup) { s.settings.Limits.Memory = 400 << 10 })
		for range 2 { // the first one has released its memory
			if response := sc.subrequestResponse(t, proxy.Question{Method: "POST", Target: "/may", Body: strings.Repeat("x", size)}); !strings.Contains(response, want) {
				t.Errorf("%d bytes: got %q, want %s", size, response, want)
			}
		}
	}
}
