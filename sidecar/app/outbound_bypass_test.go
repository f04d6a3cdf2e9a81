package app_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

func TestOverridesThatNoCallHasReachedAreReportedAtTheEnd(t *testing.T) {
	t.Parallel()
	s, api := startObserved(t, "", "default_cluster: used\nclusters:\n"+unchecked("billing", newBackend(t, "billing"))+unchecked("used", newBackend(t, "used")))
	s.mustOverride(`{ "match": { "cluster": "billing" }, "respond": { "status": 503 } }`)
	s.mustOverride(`{ "match": { "cluster": "used" }, "respond": { "status": 502 } }`)
	early, _ := api.Requests(t.Context(), url.Values{"path": {"/refunds"}, "count": {"0"}, "timeout": {"0s"}})
	expectText(t, early.Warning, "no outbound call at all")
	expectText(t, call(s.caller(), "http://used/"), "502")
	expectText(t, verdict(t, api, "cluster=used&count=1&timeout=1m"), "ok")
	local, _ := api.Requests(t.Context(), url.Values{"host": {"127.0.0.1:9000"}, "count": {"0"}, "timeout": {"0s"}})
	expectText(t, local.Warning, "calls to 127.0.0.1:9000 bypass the sidecar")
	for cluster, want := range map[string]bool{"billing": true, "used": false, "(other)": false} {
		got, err := api.Requests(t.Context(), url.Values{"cluster": {cluster}, "path": {"/refunds"}, "count": {"0"}, "timeout": {"0s"}})
		if err != nil || got.Error != "" || (got.Warning != "") != want {
			t.Errorf("%s: got %+v, %v", cluster, got, err)
		}
	}
	s.end()
	s.log.await(t, "no call has reached cluster billing, so its overrides had no effect", "http://billing/")
	s.log.await(t, "an override has ended without matching any request")
}

func TestCallToTheHostOfACassetteOnAnotherPortCausesAWarning(t *testing.T) {
	t.Parallel()
	recorded, live := newBackend(t, "recorded"), newBackend(t, "live")
	s := startOutbound(t, "", "clusters:\n  api: { backends: ['api.test:"+recorded.port()+"'], cassette: { file: api.har, mode: record } }\n")
	expectText(t, call(s.caller(), "http://api.test:"+live.port()), "200 live")
	if line := s.log.await(t, "the host of a cassette on another port"); line.fields["cluster"] != "api" {
		t.Errorf("the warning has the fields %v", line.fields)
	}
	s.end()
	s.log.await(t, "the app has called api.test:"+live.port(), "cassette of cluster api")
}

func TestACallThatWouldSkipItsCassetteIsRefused(t *testing.T) {
	t.Parallel()
	secure, plain, shared, mixed := newBackend(t, "secure").addr, newBackend(t, "plain").addr, newBackend(t, "shared").addr, newBackend(t, "mixed")
	taped := func(name, backend, keys string) string {
		return fmt.Sprintf("  %s: { backends: [%q], check: { type: off }, cassette: { file: %[1]s.har }, %[3]s }\n", name, backend, keys)
	}
	s := startOutbound(t, "", "clusters:\n"+taped("pay", "https://"+secure, "intercept: false")+taped("plain", plain, "intercept: false")+
		taped("ann", shared, "")+taped("bob", shared, "")+taped("taped", mixed.addr, "")+unchecked("live", mixed))
	expectText(t, s.dial().ask("CONNECT "+secure), "502", "cluster pay, which has `intercept: false`")
	for host, want := range map[string]string{"pay:443": "502", "plain:443": "502", shared: "502", "pay:80": "200", plain: "200", mixed.addr: "200"} {
		expectText(t, host+" gets "+s.dial().ask("CONNECT "+host), "gets "+want)
	}
	expectText(t, call(s.caller(), "http://"+shared), "502", "clusters ann and bob")
	expectText(t, call(s.caller(), "http://ann/"), "200 shared")
	s.log.await(t, "clusters ann and bob both have that backend")
}

func TestAnAssertionFailsIfATunnelMayHaveCarriedItsRequests(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "other")
	s, api := startObserved(t, "", "")
	tunnel := s.tunnel("pay.test:" + b.port())
	expectText(t, tunnel.ask("GET /charges", "Host: x"), "200 other")
	if err := api.ClearRequests(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, state := range []string{"open", "closed"} {
		for query, want := range map[string]string{
			"host=pay.test&count=1":             "cannot see",
			"cluster=(other)&count=1%2B":        "cannot see",
			"method=POST&path=/charges&count=0": "cannot see",
			"status=5xx&count=0":                "cannot see",
			"cluster=unused&count=0":            "ok",
			"host=stock.test&path=/x&count=0":   "ok",
			"method=CONNECT&count=0":            "ok", // it began before the history was cleared
		} {
			expectText(t, state+", "+query+": "+verdict(t, api, query+"&timeout=0s"), want)
		}
		if got, err := api.Requests(t.Context(), url.Values{"method": {"CONNECT"}, "count": {"0"}, "timeout": {"0s"}}); err != nil || got.Warning != "" {
			t.Errorf("%s: the tunnel does not count as an outbound call: %+v, %v", state, got, err)
		}
		tunnel.Close()
		eventually(t, "the tunnel has ended", func() bool { all, _ := s.Requests(0); return len(all) > 0 })
	}
	if err := api.ClearRequests(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectText(t, verdict(t, api, "path=/charges&count=0&timeout=0s"), "ok")
}

func TestATunnelThatAnnouncesHTTPCarriesRequestsToAllowedHostsOnly(t *testing.T) {
	t.Parallel()
	b := newBackend(t, "other")
	s, api := startObserved(t, "allow: ['a.test:"+b.port()+"']", "")
	for name, want := range map[string]string{"a.test": "200 other", "b.test": "403 "} {
		c, host := s.dial(), name+":"+b.port()
		expectText(t, c.ask("CONNECT "+host, "X-Outrider-Tunnel: http"), "200")
		expectText(t, c.ask("GET /x", "Host: "+host), want)
		expectText(t, verdict(t, api, "host="+name+"&path=/x&count=1&timeout=1m"), "ok")
	}
}

func TestAReloadCannotTurnTheSidecarsProxyIntoItsListener(t *testing.T) {
	t.Parallel()
	own := "app: " + newBackend(t, "app").addr
	s := start(t, own, func(o *app.Options) { o.Environment = []string{"HTTPS_PROXY=http://127.0.0.1:1"} })
	s.write(own + "\noutbound: { listen: '127.0.0.1:1' }")
	if err := s.Reload(t.Context(), admin.Manual); err == nil || !strings.Contains(err.Error(), "own requests") {
		t.Errorf("got %v", err)
	}
}
