package proxy

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// parsedMemory counts the memory of request bodies that routers have parsed.
type parsedMemory struct {
	taken atomic.Int64

	mu       sync.Mutex    // guards released, and the changes of taken
	released chan struct{} // closed at the next release; nil if no request waits
}

// parsedShare is the part of the memory limit that parsed bodies may take, a half. They can be many
// times as large as their text, but last only until the decision.
const parsedShare = 2

// ReserveParsed takes bytes for the parsed body from the memory limit, until Route returns. It waits
// up to Limits.HeadTimeout for the decisions on other requests. The rules of Wait apply.
func (r *Request) ReserveParsed(bytes int64) error {
	most := r.settings.Limits.Memory / parsedShare
	if most > 0 && r.parsed+bytes > most {
		return &Fault{
			Status: http.StatusRequestEntityTooLarge, Type: "http_request_error",
			Detail: fmt.Sprintf("parsing the request body needs %d bytes of memory, more than half of limits.buffers", r.parsed+bytes),
		}
	}
	return r.Wait(func() error {
		var timeout <-chan time.Time
		for {
			released, err := r.takeParsed(bytes, most)
			if released == nil {
				return err
			}
			if timeout == nil {
				timeout = time.After(r.settings.Limits.HeadTimeout)
			}
			select {
			case <-released:
			case <-timeout:
				return outOfBuffers()
			}
		}
	})
}

// takeParsed reserves bytes. If other parsed bodies are in the way, it returns a channel that is
// closed when another try may succeed.
func (r *Request) takeParsed(bytes, most int64) (released <-chan struct{}, err error) {
	m := &r.server.parsed
	m.mu.Lock()
	defer m.mu.Unlock()
	if r.server.reserveShare(&m.taken, bytes, most) {
		r.parsed += bytes
		return nil, nil
	}
	if m.taken.Load() == 0 || r.parsed > 0 { // requests that hold memory could wait for each other
		return nil, outOfBuffers()
	}
	if m.released == nil {
		m.released = make(chan struct{})
	}
	return m.released, nil
}

// ReleaseParsed gives back what ReserveParsed has taken, before Route returns.
func (r *Request) ReleaseParsed() {
	if r.parsed == 0 {
		return
	}
	m := &r.server.parsed
	m.mu.Lock()
	defer m.mu.Unlock()
	r.server.releaseShare(&m.taken, r.parsed)
	r.parsed = 0
	if m.released != nil {
		close(m.released)
		m.released = nil
	}
}
