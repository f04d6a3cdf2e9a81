package app_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

const byToken = `
function route(req) {
  if (req.path === '/open') return 'one';
  const user = req.token('user');
  if (!user) return { respond: { status: 401 } };
  return { cluster: user.role === 'admin' ? 'two' : 'one', requestHeaders: { 'X-User': user.sub } };
}
`

// identity is an issuer of tokens that serves its public keys.
type identity struct {
	t       testing.TB
	server  *httptest.Server
	key     atomic.Pointer[jose.JSONWebKey]
	lookups atomic.Int64
	hangs   atomic.Bool
	down    atomic.Bool
}

func newIdentity(t testing.TB) *identity {
	i := &identity{t: t}
	i.rotate("first")
	i.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		i.lookups.Add(1)
		if i.down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if i.hangs.Load() {
			<-r.Context().Done()
			return
		}
		_ = json.NewEncoder(w).Encode(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{i.key.Load().Public()}})
	}))
	t.Cleanup(i.server.Close)
	return i
}

func (i *identity) rotate(id string) {
	i.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		i.t.Fatal(err)
	}
	i.key.Store(&jose.JSONWebKey{Key: key, KeyID: id})
}

// token returns an Authorization field for a user.
func (i *identity) token(user, role string) string {
	i.t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: i.key.Load()}, nil)
	if err != nil {
		i.t.Fatal(err)
	}
	claims := map[string]any{"iss": "me", "aud": "shop", "sub": user, "role": role, "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	if err != nil {
		i.t.Fatal(err)
	}
	return "Bearer " + token
}

func (i *identity) configuration() string {
	return fmt.Sprintf("tokens: { user: { issuer: me, audience: shop, keys: %q } }\n", i.server.URL)
}

// as sends a request with an Authorization field.
func (s *sidecar) as(client *http.Client, path, authorization string) answer {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+s.addr+path, http.NoBody)
	if err != nil {
		s.t.Fatal(err)
	}
	request.Header.Set("Authorization", authorization)
	request.Header.Set("X-Request-Id", "as"+strings.ReplaceAll(path, "/", "-"))
	response, err := client.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	_ = response.Body.Close()
	return answer{status: response.StatusCode, header: response.Header}
}

func TestAScriptDecidesByTheClaimsOfAToken(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	one, two := newBackend(t, "one"), newBackend(t, "two")
	for _, b := range []*backend{one, two} {
		b.does(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Saw", b.name+" "+r.Header.Get("X-User"))
		})
	}
	page := new(status)
	s := startScript(t, byToken, twoClusters([]*backend{one}, []*backend{two}, seldom)+withStatus+i.configuration(), page.option)
	for protocol, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
		for authorization, want := range map[string]string{i.token("ann", "admin"): "200 two ann", i.token("bob", ""): "200 one bob", "Bearer x": "401 ", "": "401 "} {
			if a := s.as(client, "/who", authorization); fmt.Sprint(a.status, " ", a.header.Get("X-Saw")) != want {
				t.Errorf("%s: got %d %s, want %s", protocol, a.status, a.header.Get("X-Saw"), want)
			}
		}
	}
	s.as(s.client, "/last", i.token("ann", "admin"))
	page.awaitLines(t, `outrider_script_tokens_total{result="valid",token="user"} 5`, `outrider_script_tokens_total{result="malformed",token="user"} 2`, `outrider_token_key_fetches_total{result="done",token="user"} 1`)
	e, err := s.ExplainRecorded("as-last")
	if err != nil || len(e.Read) != 2 || e.Read[1].What != "req.token('user')" || !strings.Contains(e.Read[1].Value, `"sub":"ann"`) {
		t.Errorf("explain: %+v, %v", e, err)
	}
	if e, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: "/", Headers: [][2]string{{"Authorization", i.token("ann", "admin")}}}); err != nil || e.Cluster != "two" {
		t.Errorf("explain of a request with a token: %+v, %v", e, err)
	}
}

func TestReplayUsesRecordedClaimsWithoutCallingTheIssuer(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+i.configuration())
	s.as(s.client, "/x", i.token("ann", "admin"))
	entries, c := s.recorded()
	lookups := i.lookups.Load()
	r, err := app.ReplayDecisions(c, c.Script.File, slices.Values(entries))
	if err != nil || r.Moves.Moved != 0 || r.Moves.Unknown != 0 || i.lookups.Load() != lookups {
		t.Errorf("replay: %+v, %v", r, err)
	}
	file := filepath.Join(t.TempDir(), "next.js")
	writeFile(t, file, strings.Replace(byToken, "user.role", "user.email", 1))
	if r, err = app.ReplayDecisions(c, file, slices.Values(entries)); err != nil || r.Moves.Unknown != 1 {
		t.Errorf("replay with a claim that was not recorded: %+v, %v", r, err)
	}
}

// A thousand clients with keys that nobody knows, and an endpoint that hangs, delay no other request.
func TestUnknownKeysCostOneLookup(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+i.configuration())
	good := i.token("ann", "")
	if a := s.as(s.client, "/", good); a.status != 200 {
		t.Fatalf("got %d", a.status)
	}
	i.rotate("second")
	stranger := i.token("eve", "")
	i.hangs.Store(true)
	var clients sync.WaitGroup
	var refused atomic.Int64
	const strangers = 100
	for range strangers {
		clients.Go(func() {
			request, _ := http.NewRequest(http.MethodGet, "http://"+s.addr+"/", http.NoBody)
			request.Header.Set("Authorization", stranger)
			if a, err := s.do(request); err == nil && a.status == http.StatusServiceUnavailable {
				refused.Add(1)
			}
		})
	}
	eventually(t, "the lookup hangs", func() bool { return i.lookups.Load() == 2 })
	for range 20 {
		if a := s.as(s.client, "/", good); a.status != 200 {
			t.Errorf("a client with a known key got %d", a.status)
		}
		if a := s.get("/open"); a.status != 200 {
			t.Errorf("a client without a token got %d", a.status)
		}
	}
	clients.Wait()
	if refused.Load() != strangers || i.lookups.Load() != 2 {
		t.Errorf("%d of %d were refused, after %d lookups", refused.Load(), strangers, i.lookups.Load())
	}
}

func TestAReloadChangesTokens(t *testing.T) {
	t.Parallel()
	i, other := newIdentity(t), newIdentity(t)
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+i.configuration())
	if a := s.as(s.client, "/", other.token("ann", "")); a.status != 401 {
		t.Errorf("before the reload: got %d", a.status)
	}
	s.write(strings.Replace(s.text(), i.server.URL, other.server.URL, 1))
	if err := s.Reload(t.Context(), admin.Manual); err != nil {
		t.Fatal(err)
	}
	if a := s.as(s.client, "/", other.token("ann", "")); a.status != 200 {
		t.Errorf("after the reload: got %d", a.status)
	}
}

func TestATokenComesOnlyFromItsHeaderOrCookie(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	bearer := i.token("ann", "")
	bare := strings.TrimPrefix(bearer, "Bearer ")
	requests := [][][2]string{
		{{"Authorization", bearer}},
		{{"Authorization", bare}},
		{{"X-Assertion", bare}},
		{{"X-Assertion", bearer}},
		{{"Cookie", "a=b; Edge=" + bare}},
		{{"Cookie", "Edge=" + bare}, {"X-Assertion", "wrong"}, {"Authorization", "Basic eDp5"}},
	}
	for carriers, want := range map[string]string{
		"":                                     "200 401 401 401 401 401",
		"header: X-Assertion,":                 "401 401 200 200 401 401",
		"cookie: Edge,":                        "401 401 401 401 200 200",
		"header: X-Assertion, cookie: Edge,":   "401 401 200 200 200 401",
		"header: Authorization, cookie: Edge,": "200 401 401 401 200 200",
	} {
		tokens := strings.Replace(i.configuration(), "issuer:", carriers+" issuer:", 1)
		s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+tokens)
		var got []string
		for _, fields := range requests {
			got = append(got, fmt.Sprint(s.ask("/", fields...).status))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s got %v, want %s", carriers, got, want)
		}
		if entries, _ := s.recorded(); strings.Contains(fmt.Sprint(entries), bare) {
			t.Errorf("%s the token was recorded", carriers)
		}
	}
}

func TestExplainAndStatusReportMissingKeys(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	i.down.Store(true)
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+i.configuration())
	s.as(s.client, "/sent", i.token("ann", ""))
	e, err := s.ExplainRecorded("as-sent")
	if err != nil || len(e.Read) != 2 || e.Read[1].Absent || !strings.Contains(e.Read[1].Value, "keys cannot be fetched: "+i.server.URL+" responded with 503") {
		t.Errorf("explain: %+v, %v", e.Read, err)
	}
	if e, err := s.Explain(admin.ExplainRequest{Method: "GET", URL: "/"}); err != nil || len(e.Read) != 2 || !e.Read[1].Absent {
		t.Errorf("explain without a token: %+v, %v", e.Read, err)
	}
	if got := s.Status().Tokens; len(got) != 1 || got[0].Keys != 0 || !strings.Contains(got[0].Error, "503") {
		t.Errorf("status: %+v", got)
	}
}

func TestMissingKeysEndNoSession(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	i.down.Store(true)
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+i.configuration())
	for protocol, client := range map[string]*http.Client{"HTTP/1.1": s.client, "HTTP/2": overHTTP2(t)} {
		for authorization, want := range map[string]string{i.token("ann", ""): "503 5", "Bearer x": "401 ", "": "401 "} {
			if a := s.as(client, "/", authorization); fmt.Sprint(a.status, " ", a.header.Get("Retry-After")) != want {
				t.Errorf("%s: got %d %v, want %s", protocol, a.status, a.header, want)
			}
		}
	}
	s.as(s.client, "/user", i.token("ann", ""))
	e, err := s.ExplainRecorded("as-user")
	if err != nil || e.Respond == nil || e.Respond.Status != 503 || !strings.Contains(fmt.Sprint(e.Read), "401 or 403 becomes 503") {
		t.Errorf("explain: %+v, %v", e, err)
	}
	if got := s.Status().Script.Decisions; got["respond"] != 7 || got["exception"] != 0 {
		t.Errorf("outcomes: %v", got)
	}
	entries, c := s.recorded()
	if r, err := app.ReplayDecisions(c, c.Script.File, slices.Values(entries)); err != nil || r.Moves.Compared != 7 || r.Moves.Moved != 0 || r.Moves.Unknown != 0 {
		t.Errorf("replay: %+v, %v", r, err)
	}
}

func TestAReloadKeepsKnownKeys(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+i.configuration())
	eventually(t, "the keys are fetched", func() bool { return s.Status().Tokens[0].Keys == 1 })
	i.down.Store(true)
	s.write(strings.Replace(s.text(), "audience: shop", "audience: [shop, api]", 1))
	if err := s.Reload(t.Context(), admin.Manual); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the next fetch fails", func() bool { return s.Status().Tokens[0].Error != "" })
	if a := s.as(s.client, "/", i.token("ann", "")); a.status != 200 {
		t.Errorf("after the reload: got %d", a.status)
	}
}

func TestATokenWithoutAKeyIDIsValidRightAfterARotation(t *testing.T) {
	t.Parallel()
	i := newIdentity(t)
	i.rotate("")
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+i.configuration())
	before := i.token("ann", "")
	if a := s.as(s.client, "/", before); a.status != 200 {
		t.Fatalf("before the rotation: got %d", a.status)
	}
	i.rotate("")
	after := i.token("ann", "")
	eventually(t, "the new key is in use", func() bool { return s.as(s.client, "/", after).status == 200 })
	if a := s.as(s.client, "/", before); a.status != 401 {
		t.Errorf("a token of the old key: got %d", a.status)
	}
}

func TestCredentialsInTheURLOfKeysStayOutOfLogAndStatus(t *testing.T) {
	t.Parallel()
	down := newIdentity(t)
	down.down.Store(true)
	for _, host := range []string{down.server.Listener.Addr().String(), "127.0.0.1:1"} {
		tokens := "tokens: { user: { issuer: me, audience: shop, keys: 'http://me:made-up@" + host + "/keys?key=made-up' } }\n"
		s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+tokens)
		logged := s.log.await(t, "cannot fetch an issuer's keys")
		if shown := fmt.Sprint(logged, s.Status().Tokens); strings.Contains(shown, "made-up") || !strings.Contains(shown, host+"/keys") {
			t.Errorf("log and status: %s", shown)
		}
	}
}

func TestARequestWithoutATokenCountsAsAbsent(t *testing.T) {
	t.Parallel()
	tokens := strings.Replace(newIdentity(t).configuration(), "issuer:", "cookie: Edge, issuer:", 1)
	page := new(status)
	s := startScript(t, byToken, twoClusters(newBackends(t, "one"), newBackends(t, "two"), seldom)+withStatus+tokens, page.option)
	s.ask("/")
	page.awaitLines(t, `outrider_script_tokens_total{result="absent",token="user"} 1`)
}
