package proxy_test

import (
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
)

func TestAStopDefersGoAwayForABusyClientThatConnectedDuringTheDrain(t *testing.T) {
	const response, goAway = http2.FrameHeaders, http2.FrameGoAway
	for name, row := range map[string]struct {
		opensAnother, runsApp bool
		want                  []http2.FrameType
	}{
		"until it is idle":         {want: []http2.FrameType{response, goAway, goAway}},
		"until its next stream":    {opensAnother: true, want: []http2.FrameType{goAway, response, response, goAway}},
		"unless the app stops too": {runsApp: true, want: []http2.FrameType{goAway, response, goAway}},
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, func(t *testing.T) {
				sc := newSidecar(t, at(serving(t, func(w http.ResponseWriter, _ *http.Request) {
					<-time.After(2 * time.Second)
					_, _ = io.WriteString(w, "ok")
				})), func(s *setup) { s.options.AppStopsFirst = row.runsApp })
				sc.Drain()
				f := openFrames(t, sc.addr)
				request := []string{":method", "GET", ":scheme", "http", ":authority", "a", ":path", "/"}
				_ = f.head(1, true, request...)
				<-time.After(time.Second)
				sc.Close(sc.listener)
				var stop sync.WaitGroup
				defer stop.Wait()
				stop.Go(func() { sc.Shutdown(within(t)) })
				if row.opensAnother {
					_ = f.head(3, true, request...)
				}
				var got []http2.FrameType
				for frame, err := f.ReadFrame(); err == nil; frame, err = f.ReadFrame() {
					if kind := frame.Header().Type; kind == response || kind == goAway {
						got = append(got, kind)
					}
				}
				if !slices.Equal(got, row.want) {
					t.Errorf("the client got %v, want %v", got, row.want)
				}
			})
		})
	}
}
