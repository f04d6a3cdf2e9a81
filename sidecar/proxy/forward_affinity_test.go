package proxy_test

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"outrider/sidecar/cluster"
)

// remembering is a backend that creates sessions, in a field or a cookie, and knows only its own.
func remembering(name string, s cluster.Session) http.HandlerFunc {
	var mu sync.Mutex
	known := make(map[string]bool)
	return func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("Mcp-Session-Id")
		if c, err := r.Cookie(s.Cookie); s.Cookie != "" && err == nil {
			id = c.Value
		}
		mu.Lock()
		defer mu.Unlock()
		if id == "" {
			id = fmt.Sprintf("%s-%d", name, len(known))
			known[id] = true
			if s.Cookie != "" {
				http.SetCookie(w, &http.Cookie{Name: s.Cookie, Value: id, Path: "/", HttpOnly: true})
			} else {
				w.Header().Set("Mcp-Session-Id", id)
			}
		} else if !known[id] {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.WriteString(w, name)
	}
}

func TestSessionsStayOnTheBackendThatCreatedThem(t *testing.T) {
	t.Parallel()
	tagged := regexp.MustCompile(`^[ab]-\d+~or[0-9a-f]{8}$`)
	for _, s := range []cluster.Session{{Header: "Mcp-Session-Id"}, {Cookie: "SID"}} {
		for protocol, client := range map[string]*http.Client{"HTTP/1.1": browse(t), "HTTP/2": newHTTP2Client(t)} {
			t.Run(fmt.Sprintf("%+v, %s", s, protocol), func(t *testing.T) {
				sessions := policy(func(p *cluster.Policy) { p.Session = s })
				a, b := serving(t, remembering("a", s)), serving(t, remembering("b", s))
				first, second := newSidecar(t, at(a, b), sessions), newSidecar(t, at(b, a, refusing(t)), sessions)
				for range 10 {
					id := ""
					for i, sc := range []*sidecar{first, first, second, first, second} {
						request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+sc.addr, strings.NewReader("call"))
						if err != nil {
							t.Fatal(err)
						}
						if id != "" && s.Cookie != "" {
							request.Header.Set("Cookie", "x=1; "+s.Cookie+"="+id+"; y=2")
						} else if id != "" {
							request.Header.Set(s.Header, id)
						}
						response, err := client.Do(request)
						if err != nil {
							t.Fatal(err)
						}
						body, _ := io.ReadAll(response.Body)
						_ = response.Body.Close()
						if i == 0 {
							id = response.Header.Get("Mcp-Session-Id")
							for _, c := range response.Cookies() {
								id = c.Value
							}
							if !tagged.MatchString(id) {
								t.Fatalf("the client got the session %q", id)
							}
						}
						if response.StatusCode != 200 || string(body) != id[:1] {
							t.Fatalf("request %d of session %s: %d from %s", i, id, response.StatusCode, body)
						}
					}
				}
			})
		}
	}
}

func TestASessionWhoseBackendIsGoneGoesToAnother(t *testing.T) {
	t.Parallel()
	backend := newUpstream(t, answers(ok))
	sc := newSidecar(t, to(backend), policy(func(p *cluster.Policy) { p.Session = cluster.Session{Header: "Mcp-Session-Id"} }))
	with := func(session string) (n int) { // the requests are not in their order, if there are two connections
		for _, r := range backend.requests() {
			if r.Header.Get("Mcp-Session-Id") == session {
				n++
			}
		}
		return n
	}
	for value, want := range map[string]string{"abc~or00000001": "abc", "abc~or0000000x": "abc~or0000000x", "abc": "abc"} {
		before := with(want)
		if a := sc.exchange(t, "GET / HTTP/1.1\r\nHost: a\r\nmcp-session-id: "+value+"\r\n\r\n"); a.StatusCode != 200 {
			t.Errorf("%s: got %d", value, a.StatusCode)
		}
		if with(want) != before+1 {
			t.Errorf("%s: the backend did not get %q", value, want)
		}
	}
}
