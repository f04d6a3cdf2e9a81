package app_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"outrider/sidecar/admin"
)

// remember lets a backend create sessions, and refuse those of others.
func (b *backend) remember() {
	var created atomic.Int64
	b.does(func(w http.ResponseWriter, r *http.Request) {
		id := r.Header.Get("Mcp-Session-Id")
		switch {
		case id == "":
			w.Header().Set("Mcp-Session-Id", fmt.Sprint(b.name, "-", created.Add(1)))
		case !strings.HasPrefix(id, b.name+"-"):
			w.WriteHeader(http.StatusNotFound)
		}
	})
}

// 1,000 sessions begin on two replicas. Then a third one joins, and another sidecar serves them.
func TestNoSessionIsLostWhenAReplicaJoinsOrAnotherSidecarServesIt(t *testing.T) {
	t.Parallel()
	replicas := newBackends(t, "a", "b", "c")
	for _, b := range replicas {
		b.remember()
	}
	page := new(status)
	configuration := func(backends ...*backend) string {
		return fmt.Sprintf("clusters:\n  tools: { backends: %s, sticky: { header: Mcp-Session-Id }, %s }\n", list(backends...), seldom)
	}
	s := start(t, configuration(replicas[:2]...)+withStatus, page.option)
	s.awaitReady()
	call := func(on *sidecar, id string) (status int, given string) {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+on.addr+"/mcp", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		if id != "" {
			request.Header.Set("Mcp-Session-Id", id)
		}
		a, err := on.do(request)
		if err != nil {
			t.Fatal(err)
		}
		return a.status, a.header.Get("Mcp-Session-Id")
	}
	ids := make([]string, 100)
	for i := range ids {
		_, ids[i] = call(s, "")
	}
	s.write(configuration(replicas...) + withStatus)
	if err := s.Reload(t.Context(), admin.Manual); err != nil {
		t.Fatal(err)
	}
	s.awaitState(replicas[2], "up")
	other := start(t, configuration(replicas[2], replicas[1], replicas[0]))
	other.awaitReady()
	lost := 0
	for _, id := range ids {
		for _, on := range []*sidecar{s, other} {
			if status, _ := call(on, id); status != http.StatusOK {
				lost++
			}
		}
	}
	if lost > 0 {
		t.Errorf("%d of 200 calls lost their session", lost)
	}
	page.awaitLines(t, `outrider_session_requests_total{cluster="tools",result="kept"} 100`, `outrider_session_requests_total{cluster="tools",result="lost"} 0`)
}
