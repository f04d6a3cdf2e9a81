package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

const (
	// streamsPerSidecar stays the same during a run, so that the streams themselves cause no growth.
	streamsPerSidecar = 36

	streamPath = "/stream"
)

// replaceStreams replaces the oldest stream of each sidecar. It begins after the warm-up, so that
// whatever streams keep of old versions counts as growth.
func (a *aging) replaceStreams() error {
	if a.round <= warmUpRounds {
		return nil
	}
	a.closeStreams(len(a.sidecars))
	return a.openStreams(a.round)
}

// closeStreams closes the n oldest streams.
func (a *aging) closeStreams(n int) {
	for _, closeStream := range a.streams[:n] {
		closeStream()
	}
	a.streams = a.streams[n:]
}

// openStreams opens a stream through each sidecar. The turn selects its kind: an event stream
// in each protocol, or an upgraded connection with or without TLS.
func (a *aging) openStreams(turn int) error {
	all := protocols()
	kind := turn % (len(all) + 2)
	for _, one := range a.sidecars {
		if err := a.openStream(one, all[kind%len(all)], kind >= len(all)); err != nil {
			return fmt.Errorf("open a stream through %s: %w", one.name, err)
		}
	}
	return nil
}

func (a *aging) openStream(one *sidecar, by protocol, upgrade bool) error {
	origin, want := "http://"+one.plain, http.StatusOK
	if by.secure {
		origin = "https://" + one.secure
	}
	request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, origin+streamPath, http.NoBody)
	if err != nil {
		return err
	}
	if upgrade {
		request.Header, want = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}, http.StatusSwitchingProtocols
	}
	transport := a.newClient(by).http.Transport.(*http.Transport)
	transport.ResponseHeaderTimeout, transport.DisableKeepAlives = patience, true
	answer, err := transport.RoundTrip(request) //nolint:bodyclose // closeStreams closes it
	if err != nil {
		return err
	}
	a.streams = append(a.streams, a.watchStream(by, answer.Body))
	if rounds := answer.Header.Get(roundsField); answer.StatusCode != want || rounds != fmt.Sprint(a.round, a.round) {
		return fmt.Errorf("status %d, with script and data of the rounds %q", answer.StatusCode, rounds)
	}
	a.tally.count(fmt.Sprintf("%s: stream with %d", by.name, want))
	return nil
}

// watchStream reads a stream, and reports if it ends or falls silent before closeStream is called.
func (a *aging) watchStream(by protocol, body io.ReadCloser) (closeStream func()) {
	var closed atomic.Bool
	go func() {
		silence := time.AfterFunc(patience, func() { a.tally.accuse("a stream by %s has been silent for %v", by.name, patience) })
		defer silence.Stop()
		var err error
		for event := make([]byte, 64); err == nil; silence.Reset(patience) {
			_, err = body.Read(event)
		}
		if !closed.Load() {
			a.tally.accuse("a stream by %s has ended: %v", by.name, err)
		}
	}()
	return func() {
		closed.Store(true)
		_ = body.Close()
	}
}

// serveStream sends an event every second, until the client leaves.
func serveStream(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	to, flush := io.Writer(w), control.Flush
	w.Header().Set("Content-Type", "text/event-stream")
	if r.Header.Get("Upgrade") != "" {
		conn, buffered, err := control.Hijack()
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		defer func() { _ = conn.Close() }()
		to, flush = buffered, buffered.Flush
		_, _ = io.WriteString(to, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	}
	for flush() == nil {
		time.Sleep(time.Second)
		_, _ = io.WriteString(to, "data: tick\n\n")
	}
}
