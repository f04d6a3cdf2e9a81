package proxy_test

import (
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"outrider/sidecar/proxy"
)

const getExplained = "GET / HTTP/1.1\r\nHost: a\r\nX-Outrider-Explain: sesame\r\n\r\n"

func explaining(s *setup) {
	s.settings.MayExplain = func(value []byte) bool { return string(value) == "sesame" }
}

func timing(s *setup) { s.settings.ServerTiming, s.settings.Steps = true, true }

// after returns a router that decides after a delay.
func after(delay time.Duration, d proxy.Decision) proxy.Router {
	return asked{route: func(*proxy.Request) proxy.Decision {
		<-time.After(delay)
		return d
	}}
}

// expectExplanation compares X-Outrider-Explain, apart from its id.
func expectExplanation(t *testing.T, a *answer, want string) {
	t.Helper()
	if got := a.Header.Get("X-Outrider-Explain"); !regexp.MustCompile(`^id="[0-9a-f]{16}", ` + regexp.QuoteMeta(want) + "$").MatchString(got) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestOnlyAPermittedClientGetsAnExplanation(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		up := newUpstream(t, answers(ok))
		sc, plain := newSidecar(t, to(up), explaining), newSidecar(t, to(up))
		expectExplanation(t, sc.exchange(t, getExplained), `outcome="ok", cluster="app", backend="`+up.addr.String()+`", tries=1`)
		for _, a := range []*answer{sc.exchange(t, getRoot), sc.exchange(t, strings.Replace(getExplained, "sesame", "1", 1)), plain.exchange(t, getExplained)} {
			if a.Header.Get("X-Outrider-Explain") != "" || a.Header.Get("Server-Timing") != "" {
				t.Errorf("another client gets %q", a.Header)
			}
		}
		if strings.Contains(strings.ToLower(up.got()), "explain") {
			t.Errorf("the backend sees the field: %q", up.got())
		}
	})
}

func TestAnExplanationQuotesWhatTheRouterSays(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		d := says("hello")
		d.Outcome, d.Rule, d.Override, d.Version = "responded", `say "hi"`, "override 1", "3f2a91c"
		a := newSidecar(t, routed(after(0, d)), explaining).exchange(t, getExplained)
		expectExplanation(t, a, `outcome="responded", rule="say \"hi\"", override="override 1", script="3f2a91c"`)
	})
}

func TestAnExplanationListsTheFailedAttempts(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		dead := []netip.AddrPort{refusing(t), refusing(t)}
		got := newSidecar(t, at(dead...), explaining).exchange(t, getExplained).Header.Get("X-Outrider-Explain")
		if !regexp.MustCompile(`, failed=\("[^"]*refused" "[^"]*refused"\)$`).MatchString(got) ||
			!strings.Contains(got, `"`+dead[0].String()+": ") || !strings.Contains(got, `"`+dead[1].String()+": ") {
			t.Errorf("got %s", got)
		}
	})
}

func TestServerTimingHasTheStepsThatARequestHasReached(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		slow := newUpstream(t, func(c *far) {
			c.request()
			<-time.After(30 * time.Millisecond)
			c.write(ok)
		})
		policy := newSetup(nil).policy
		policy.Connect, policy.Retries = 7*time.Millisecond, 0
		through := func(backends ...netip.AddrPort) proxy.Decision {
			return proxy.Decision{Cluster: newCluster("app", policy, backends...)}
		}
		for want, d := range map[string]proxy.Decision{
			"route;dur=1.500":                                                         says("hello"),
			"route;dur=1.500, pick;dur=0.000":                                         through(),
			"route;dur=1.500, pick;dur=0.000, connect;dur=7.000":                      through(deaf(t)),
			"route;dur=1.500, pick;dur=0.000, connect;dur=0.000, upstream;dur=30.000": through(slow.addr),
		} {
			sc := newSidecar(t, routed(after(1500*time.Microsecond, d)), timing)
			<-time.After(time.Second) // the sidecar's clock begins at zero, which means that a step was not reached
			if got := sc.exchange(t, getRoot).Header.Get("Server-Timing"); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			if got := sc.exchange(t, "GET / HTTP/1.1\r\n\r\n").Header.Get("Server-Timing"); got != "" {
				t.Errorf("an invalid request gets %q", got)
			}
		}
	})
}
