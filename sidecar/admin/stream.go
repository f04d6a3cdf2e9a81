package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"
)

const (
	streamInterval    = time.Second
	maxStreamDuration = 5 * time.Minute // then the client reconnects and is authorized again
	maxStreams        = 256
)

// tap streams finished requests. It begins with the recorded ones.
func (a *api) tap(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	filter := Filter{Words: query.Get("words"), Cluster: query.Get("cluster"), Status: query.Get("status")}
	last, first := uint64(0), true
	a.stream(w, r, func() event {
		e := event{next: time.Now().Add(streamInterval)}
		s := a.sidecar.Tap(last, &filter)
		s.Requests = orEmpty(s.Requests)
		if first || len(s.Requests) > 0 {
			e.data = [][]byte{encode(s)}
		}
		last, first = s.Last, false
		return e
	})
}

// event is a server-sent event.
type event struct {
	data [][]byte  // parts of the JSON text; none: nothing is new
	next time.Time // time of the next event
}

// stream sends server-sent events
// (https://html.spec.whatwg.org/multipage/server-sent-events.html), each at the time that the
// previous one set. It ends when the client disconnects, when the server shuts down, or after
// maxStreamDuration.
func (a *api) stream(w http.ResponseWriter, r *http.Request, next func() event) {
	select {
	case a.streams <- struct{}{}:
		defer func() { <-a.streams }()
	default:
		newError(http.StatusServiceUnavailable, "there are already %d open event streams, which is the maximum; close another dashboard", maxStreams).withHeader("Retry-After", "5").write(w)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // or nginx holds events back until its buffer is full
	if r.Method == http.MethodHead {
		return
	}
	to := eventWriter{w, http.NewResponseController(w)}
	tick, over := time.NewTimer(0), time.NewTimer(maxStreamDuration)
	defer tick.Stop()
	defer over.Stop()
	for {
		select {
		case <-tick.C:
			e := next()
			if to.write(e.data) != nil {
				return // the client is gone
			}
			tick.Reset(time.Until(e.next))
		case <-over.C:
			return
		case <-r.Context().Done():
			return
		case <-shutdownOf(r.Context()):
			return
		}
	}
}

type eventWriter struct {
	http.ResponseWriter

	control *http.ResponseController
}

// write sends an event, or a comment if there is nothing new, which detects a broken connection.
func (w eventWriter) write(data [][]byte) error {
	if err := w.control.SetWriteDeadline(time.Now().Add(bodyTimeout)); err != nil {
		return err
	}
	start := "data: "
	if len(data) == 0 {
		start = ":"
	}
	for _, part := range slices.Concat([][]byte{[]byte(start)}, data, [][]byte{[]byte("\n\n")}) {
		if _, err := w.ResponseWriter.Write(part); err != nil {
			return err
		}
	}
	return w.control.Flush()
}

// encode returns data as JSON text in one line.
func encode(data any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // the dashboard inserts it as text
	if err := encoder.Encode(data); err != nil {
		panic(err) // cannot happen: the types of this package can be encoded
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}

type shutdownKey struct{}

// withShutdown tells handlers when the server shuts down, so that streams can end.
func withShutdown(h http.Handler, end <-chan struct{}) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), shutdownKey{}, end)))
	})
}

// shutdownOf returns a channel that is closed when the server shuts down, or nil if the context
// has none.
func shutdownOf(ctx context.Context) <-chan struct{} {
	end, _ := ctx.Value(shutdownKey{}).(<-chan struct{})
	return end
}
