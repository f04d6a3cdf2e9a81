package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"outrider/integration/testkit/faketime"
)

// numbered returns n requests, of which every second one has failed.
func numbered(n int) []TappedRequest {
	all := make([]TappedRequest, n)
	for i := range all {
		all[i] = TappedRequest{Serial: uint64(i + 1), Method: "GET", Path: "/", Status: 200 + i%2*300}
	}
	return all
}

func TestAListingHasTheRequestsThatItCannotCopy(t *testing.T) {
	const matching = maxCopies + 100
	handler := Handler(Options{Sidecar: &far{recorded: func() []TappedRequest { return numbered(2 * matching) }}, Token: token, Log: silent()})
	w := &pieces{ResponseRecorder: httptest.NewRecorder()}
	handler.ServeHTTP(w, authorized(t.Context(), http.MethodGet, "/requests?status=500", ""))
	var s RequestsStatus
	if err := json.Unmarshal(w.Body.Bytes(), &s); err != nil || len(s.Requests) != matching || s.Incomplete != "" {
		t.Fatalf("%d requests, %q, %v", len(s.Requests), s.Incomplete, err)
	}
	for i, r := range s.Requests {
		if r.Serial != uint64(2*i+2) {
			t.Fatalf("request %d has the number %d", i, r.Serial)
		}
	}
	if copies := handler.(*api).copies.Load(); w.largest > 64<<10 || copies != 0 {
		t.Errorf("%d bytes were written at once, and %d copies are still counted", w.largest, copies)
	}
}

// pieces notes the size of the largest write.
type pieces struct {
	*httptest.ResponseRecorder

	largest int
}

func (p *pieces) Write(b []byte) (int, error) {
	p.largest = max(p.largest, len(b))
	return p.ResponseRecorder.Write(b)
}

func authorized(ctx context.Context, method, path, body string) *http.Request {
	r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	return r
}

func TestAListingSaysWhenTheRecordHasForgottenItsRequests(t *testing.T) {
	var read atomic.Bool
	once := func() []TappedRequest {
		if read.Swap(true) {
			return nil
		}
		return numbered(maxCopies + 1)
	}
	running := Client{Address: serveAPI(t, &far{recorded: once}), Token: token}
	s, err := running.Requests(t.Context(), url.Values{"count": {fmt.Sprint(maxCopies + 1)}})
	if err != nil || s.Error != "" || len(s.Requests) != maxCopies || s.Incomplete != notKept {
		t.Errorf("%d requests, %q, %q, %v", len(s.Requests), s.Error, s.Incomplete, err)
	}
}

// unread is the response to a client that does not read until released is closed.
type unread struct {
	*httptest.ResponseRecorder

	writing  *atomic.Int64
	released chan struct{}
}

func (u unread) Write(b []byte) (int, error) {
	u.writing.Add(1)
	<-u.released
	return len(b), nil
}

func TestRequestsThatHoldMemoryTakeTurns(t *testing.T) {
	for _, row := range []struct {
		method, path, body string
		atOnce             int64
	}{
		{http.MethodGet, "/status", "", maxTurns},
		{http.MethodPost, "/explain", strings.Repeat(" ", maxBody-2) + "{}", 1},
	} {
		faketime.Test(t, func(t *testing.T) {
			handler := Handler(Options{Sidecar: &far{recorded: seen}, Token: token, Log: silent()})
			statusOf := func(method, path, body string) int {
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, authorized(t.Context(), method, path, body))
				return w.Code
			}
			var clients sync.WaitGroup
			var writing atomic.Int64
			released := make(chan struct{})
			for range 2 * maxTurns {
				clients.Go(func() {
					handler.ServeHTTP(unread{httptest.NewRecorder(), &writing, released}, authorized(t.Context(), row.method, row.path, row.body))
				})
			}
			if synctest.Wait(); writing.Load() != row.atOnce {
				t.Errorf("%s: %d requests are handled at once", row.path, writing.Load())
			}
			if drain, listing := statusOf(http.MethodPost, "/drain", ""), statusOf(http.MethodGet, "/requests", ""); drain != 200 || listing != 200 {
				t.Errorf("%s: meanwhile a drain gets %d, and an assertion %d", row.path, drain, listing)
			}
			if status := statusOf(row.method, row.path, row.body); status != http.StatusServiceUnavailable {
				t.Errorf("%s: a further request gets %d", row.path, status)
			}
			close(released)
			if clients.Wait(); statusOf(http.MethodGet, "/status", "") != http.StatusOK {
				t.Errorf("%s: the turns were not given back", row.path)
			}
		})
	}
}

func TestABodyThatWouldTakeMuchMemoryIsRefused(t *testing.T) {
	handler := Handler(Options{Sidecar: &far{}, Token: token, Log: silent()})
	for _, row := range []struct{ path, body, want string }{
		{"/session", `{"word":"` + strings.Repeat("x", maxSmallBody) + `"}`, "larger than 4 KiB"},
		{"/reload", strings.Repeat(" ", maxSmallBody+1), "larger than 4 KiB"},
		{"/explain", `{"headers":[` + strings.Repeat("[],", maxValues) + `[]]}`, "more than 20000 names and values"},
	} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, authorized(t.Context(), http.MethodPost, row.path, row.body))
		if w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%s: %d %s", row.path, w.Code, w.Body)
		}
	}
}
