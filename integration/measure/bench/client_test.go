//go:build integration

package main

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestArrivalsAreAsUnevenAsAPoissonProcess(t *testing.T) {
	due := arrivals(2000, 50*time.Second)
	if len(due) != 100_000 || !slices.IsSorted(due) || due[len(due)-1] >= 50*time.Second {
		t.Fatalf("%d arrivals until %v", len(due), due[len(due)-1])
	}
	long := 0
	for i := 1; i < len(due); i++ {
		if due[i]-due[i-1] > time.Second/2000 {
			long++
		}
	}
	if long < 35_000 || long > 38_500 { // 1/e of them, give or take ten standard deviations
		t.Errorf("%d gaps exceed the mean, want about 36,800", long)
	}
}

func TestClientDoesNotWaitForResponsesBeforeItSendsMore(t *testing.T) {
	const requests = 10
	var arrived atomic.Int64
	all := make(chan struct{})
	c := clientFor(t, func(w http.ResponseWriter, r *http.Request) {
		if arrived.Add(1) == requests {
			close(all)
		}
		select {
		case <-all:
			io.WriteString(w, "one")
		case <-r.Context().Done():
		}
	})
	ctx, cancel := limit(t.Context(), 0)
	defer cancel()
	took, err := c.arrive(ctx, 10*requests, time.Second/10)
	if err != nil || len(took) != requests || took.at(0) <= 0 || !slices.IsSorted(took) {
		t.Errorf("got %v, %v", took, err)
	}
}

func TestClientEndsAtAResponseFromTheWrongBackend(t *testing.T) {
	c := clientFor(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "two") })
	if _, err := c.arrive(t.Context(), 100, time.Minute); err == nil || !strings.Contains(err.Error(), `"two"`) {
		t.Errorf("got %v, want the wrong body", err)
	}
}

func TestClientSpreadsRequestsOverItsPoolAndReopensIt(t *testing.T) {
	const pool = 5
	var mu sync.Mutex
	requests := make(map[string]int) // by connection
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		requests[r.RemoteAddr]++
		io.WriteString(w, "one")
	}))
	defer server.Close()
	b := &bench{pool: pool, backend: &backend{bodyBytes: len("one")}}
	c := b.newClient(server.URL, false)
	defer c.close()
	if err := inTurns(2*pool, func(int) error { return c.ask(t.Context()) }); err != nil {
		t.Fatal(err)
	}
	if err := c.reopen(t.Context()); err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	defer mu.Unlock()
	if got := slices.Sorted(maps.Values(requests)); !slices.Equal(got, []int{1, 1, 1, 1, 1, 2, 2, 2, 2, 2}) {
		t.Errorf("the connections have carried %v requests", got)
	}
}

func clientFor(t *testing.T, handler http.HandlerFunc) *client {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	b := &bench{backend: &backend{bodyBytes: len("one")}}
	c := b.newClient(server.URL, false)
	t.Cleanup(c.close)
	return c
}
