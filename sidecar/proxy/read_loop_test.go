package proxy_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
)

// selfCaller is an app that answers each request with the response to another one, which it
// sends through its sidecar, until the path is shorter than two characters.
type selfCaller struct {
	sidecar  atomic.Value // its URL
	client   http.Client
	requests atomic.Int64
}

func (a *selfCaller) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.requests.Add(1)
	path := r.URL.Path
	if path == "/" {
		return
	}
	if path != "/endless" {
		path = path[:len(path)-1]
	}
	request, err := http.NewRequestWithContext(r.Context(), http.MethodGet, a.sidecar.Load().(string)+path, nil)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	response, err := a.client.Do(request)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer response.Body.Close()
	w.WriteHeader(response.StatusCode)
	_, _ = io.Copy(w, response.Body)
}

func newSelfCaller(t *testing.T) (*selfCaller, *sidecar) {
	t.Helper()
	transport := &http.Transport{DialContext: dialling("http/1.1")}
	app := &selfCaller{client: http.Client{Transport: transport}}
	server := httptest.NewServer(app)
	t.Cleanup(server.Close)
	s := newSidecar(t, func(s *setup) {
		s.backends = append(s.backends, netip.MustParseAddrPort(server.Listener.Addr().String()))
	})
	t.Cleanup(transport.CloseIdleConnections)
	app.sidecar.Store("http://" + s.addr)
	return app, s
}

func TestAnAppThatCallsItselfWithoutEndIsStopped(t *testing.T) {
	t.Parallel()
	app, s := newSelfCaller(t)
	settings := s.listener.Settings()
	settings.Caller = s.cluster
	s.listener.Set(settings)
	for range 2 { // the second time shows that finished calls do not count
		app.requests.Store(0)
		a := s.ask(t, "GET /endless HTTP/1.1\r\nHost: x\r\n\r\n")
		if a.StatusCode != http.StatusLoopDetected || !strings.Contains(a.body, "the app is calling itself") {
			t.Errorf("%s: %s", a.Status, a.body)
		}
		if n := app.requests.Load(); n != 64 {
			t.Errorf("the app got %d requests, want 64", n)
		}
	}
	if a := s.ask(t, "GET /abc HTTP/1.1\r\nHost: x\r\n\r\n"); a.StatusCode != http.StatusOK {
		t.Errorf("an app that calls itself three times: %s", a.Status)
	}
}
