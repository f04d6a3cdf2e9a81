//go:build integration

package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestOnlyLastingGrowthFailsARun(t *testing.T) {
	base := usage{heap: 10 << 20, goroutines: 50, descriptors: 50}
	steady := func(u usage) []usage { return slices.Repeat([]usage{u}, samplesCompared) }
	for name, row := range map[string]struct {
		later []usage
		wrong int64
	}{
		"a peak":      {[]usage{{99 << 20, 500, 500}}, 0},
		"heap":        {steady(usage{30 << 20, 50, 50}), 1},
		"goroutines":  {steady(usage{10 << 20, 500, 50}), 1},
		"descriptors": {steady(usage{10 << 20, 50, 500}), 1},
	} {
		got := newTally(io.Discard)
		got.judgeGrowth("sidecar", steady(base), append(steady(base), row.later...))
		if got.wrong.Load() != row.wrong {
			t.Errorf("%s: %d reports, want %d", name, got.wrong.Load(), row.wrong)
		}
	}
}

func TestALostRequestFailsARunWithoutFaults(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"served": new(backend).serve,
		"503":    func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"closed": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		ctx, stop := context.WithCancel(t.Context())
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { stop(); handler(w, r) }))
		address := server.Listener.Addr().String()
		s := &stage{tally: newTally(io.Discard), sidecars: []*sidecar{{plain: address, side: address}}}
		s.newClient(protocols()[0]).expectSuccess(ctx, 0)
		server.Close()
		if wrong := s.tally.wrong.Load(); (wrong == 0) != (name == "served") {
			t.Errorf("%s: %d reports", name, wrong)
		}
	}
}
