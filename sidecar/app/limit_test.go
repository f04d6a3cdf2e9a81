package app_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const limitedScript = `
function route(req) {
  return { cluster: 'one', rule: req.path, limit: { key: req.headers.get('x-team'), rate: '3/h', fleet: req.path === '/fleet' } };
}
`

// askAs sends requests with a value of X-Team and returns their statuses, and the last response.
func (s *sidecar) askAs(client *http.Client, path, team string, n int) (statuses []int, last *http.Response) {
	s.t.Helper()
	for range n {
		request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://"+s.addr+path, strings.NewReader("body"))
		if err != nil {
			s.t.Fatal(err)
		}
		if team != "" {
			request.Header.Set("X-Team", team)
		}
		response, err := client.Do(request)
		if err != nil {
			s.t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		_ = response.Body.Close()
		response.Body = io.NopCloser(strings.NewReader(string(body)))
		statuses, last = append(statuses, response.StatusCode), response
	}
	return statuses, last
}

func countOf(statuses []int, status int) (n int) {
	for _, one := range statuses {
		if one == status {
			n++
		}
	}
	return n
}

func TestRequestsBeyondALimitGet429(t *testing.T) {
	t.Parallel()
	page := new(status)
	s := startScript(t, limitedScript, twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom)+withStatus, page.option)
	for name, client := range map[string]*http.Client{"/1": s.client, "/2": overHTTP2(t)} {
		statuses, last := s.askAs(client, name, "red", 5)
		if countOf(statuses, 200) != 3 || countOf(statuses, 429) != 2 {
			t.Errorf("HTTP%s: statuses %v", name, statuses)
		}
		h := last.Header
		seconds, err := strconv.Atoi(h.Get("Retry-After"))
		if err != nil || seconds < 1000 || seconds > 1200 || h.Get("RateLimit-Policy") != `"`+name+`";q=3;w=3600` || h.Get("RateLimit") != fmt.Sprintf(`"%s";r=0;t=%d`, name, seconds) {
			t.Errorf("HTTP%s: header %v", name, h)
		}
		if statuses, _ := s.askAs(client, name, "blue", 1); statuses[0] != 200 {
			t.Errorf("HTTP%s: another team got %v", name, statuses)
		}
	}
	page.awaitLines(t, `outrider_script_limited_requests_total{result="passed"} 8`, `outrider_script_limited_requests_total{result="refused"} 4`)
}

// A client without the header shares no bucket with others, and cannot use that of an address.
func TestWithoutAKeyTheClientsAddressIsLimited(t *testing.T) {
	t.Parallel()
	s := startScript(t, limitedScript, twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom))
	if statuses, _ := s.askAs(s.client, "/", "127.0.0.1", 4); countOf(statuses, 429) != 1 {
		t.Errorf("with the address as the key: %v", statuses)
	}
	if statuses, _ := s.askAs(s.client, "/", "", 4); countOf(statuses, 429) != 1 {
		t.Errorf("without a key: %v", statuses)
	}
}

func TestALimitCountsIPv6ClientsByTheirNetwork(t *testing.T) {
	t.Parallel()
	s, _ := scripted(t, `
function route(req) {
  const options = { '/64': { ipv6Prefix: 64 }, '/16': { ipv6Prefix: 16 }, '/128': { ipv6Prefix: 128 }, '/key': { key: req.ip } };
  return { respond: { status: 200 }, rule: req.path, limit: { rate: '1/day', ...options[req.path] } };
}`, "trusted_proxies: [127.0.0.1]\n")
	clients := []string{"2001:db8::1", "2001:db8::8000:0:0:2", "2001:db8:0:1::1", "192.0.2.1", "192.0.2.2", "::ffff:192.0.2.3", "::ffff:192.0.2.4"}
	clients = append(clients, "fd00::1", "fd00::2", "64:ff9b::192.0.2.5", "64:ff9b::192.0.2.6") // pods, and IPv4 clients behind a translator
	for path, want := range map[string][]string{
		"/": clients[1:2], "/key": clients[1:2], "/128": nil,
		"/64": {clients[1], clients[8], clients[10]}, "/16": {clients[1], clients[2], clients[8], clients[10]},
	} {
		var refused []string
		for _, client := range clients {
			if s.ask(path, [2]string{"X-Forwarded-For", client}).status != http.StatusOK {
				refused = append(refused, client)
			}
		}
		if !slices.Equal(refused, want) {
			t.Errorf("%s: refused %v, want %v", path, refused, want)
		}
	}
}

func TestSidecarsShareTheLimitOfAFleet(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "route.js")
	writeFile(t, file, strings.Replace(limitedScript, "3/h", "6/h", 1))
	all := startPeers(t, same(twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom)+fmt.Sprintf("script: { file: %q }\n", file)), "web-1", "web-2")
	for _, s := range all {
		statuses, last := s.askAs(s.client, "/fleet", "red", 5)
		if countOf(statuses, 200) != 3 {
			t.Errorf("statuses %v, want three of the six requests that both may pass", statuses)
		}
		if body, _ := io.ReadAll(last.Body); !strings.Contains(string(body), "only its share") || len(s.log.all("fleet: true")) > 0 {
			t.Errorf("the refusal says %q, and the log has %v", body, s.log.all("fleet: true"))
		}
	}
}

const combiningScript = `
const secure = (decision) => ({
  ...decision,
  responseHeaders: { 'X-Frame-Options': 'DENY', 'Set-Cookie': 'seen=1', 'Content-Type': 'text/x-edited' },
  responseEdits: { ifStatus: '4xx', set: { 'Cache-Control': 'no-store' } },
});
const headers = { 'Content-Type': 'application/json', 'Set-Cookie': 'slow=1', RateLimit: null };
function decide(req) {
  const team = req.headers.get('x-team');
  if (req.path === '/list') return { cluster: 'one', limit: [{ rate: '3/day' }, { key: team, rate: '1/15min' }] };
  if (req.path === '/own') return { cluster: 'one', limit: { rate: '1/h', respond: { status: 403, headers, body: '{}' } }, on: { '4xx': 'two', error: 'two' } };
  const limit = { rate: '3/h' };
  return team ? { cluster: 'one', limit } : { respond: { status: 401 }, limit };
}
function route(req) { return secure(decide(req)); }
`

func startCombining(t *testing.T) *sidecar {
	t.Helper()
	return startScript(t, combiningScript, twoClusters(newBackends(t, "one-a"), newBackends(t, "two-a"), seldom))
}

func TestALimitAndHeaderEditsApplyToTheScriptsOwnResponse(t *testing.T) {
	t.Parallel()
	s := startCombining(t)
	for _, step := range []struct {
		team   string
		status int
	}{{"", 401}, {"red", 200}, {"", 401}, {"", 429}, {"red", 429}} {
		_, last := s.askAs(s.client, "/login", step.team, 1)
		if h := last.Header; last.StatusCode != step.status || h.Get("X-Frame-Options") != "DENY" || (h.Get("Cache-Control") == "no-store") != (step.status != 200) {
			t.Errorf("%+v: status %d, header %v", step, last.StatusCode, h)
		}
	}
}

func TestARequestThatOneLimitRefusesCountsForNoOther(t *testing.T) {
	t.Parallel()
	s := startCombining(t)
	statuses, last := s.askAs(s.client, "/list", "red", 5)
	if policy := last.Header.Get("RateLimit-Policy"); countOf(statuses, 200) != 1 || policy != `"default";q=1;w=900` {
		t.Errorf("statuses %v, policy %s", statuses, policy)
	}
	for i, want := range []int{200, 200, 429} {
		if statuses, _ := s.askAs(s.client, "/list", strconv.Itoa(i), 1); statuses[0] != want {
			t.Errorf("team %d: status %v, want %d", i, statuses, want)
		}
	}
}

func TestALimitHasItsOwnRefusalToWhichOnDoesNotReact(t *testing.T) {
	t.Parallel()
	s := startCombining(t)
	s.askAs(s.client, "/own", "", 1)
	for _, client := range []*http.Client{s.client, overHTTP2(t)} {
		_, last := s.askAs(client, "/own", "", 1)
		body, _ := io.ReadAll(last.Body)
		if h := last.Header; last.StatusCode != http.StatusForbidden || string(body) != "{}" || !slices.Equal(h["Content-Type"], []string{"application/json"}) ||
			!slices.Equal(h["Set-Cookie"], []string{"slow=1", "seen=1"}) || h.Get("Retry-After") == "" || h.Get("RateLimit") != "" || h.Get("X-Frame-Options") != "DENY" {
			t.Errorf("%s: status %d, header %v, body %q", last.Proto, last.StatusCode, h, body)
		}
	}
}
