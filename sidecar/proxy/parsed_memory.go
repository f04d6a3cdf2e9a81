package proxy

import (
	"fmt"
	"net/http"
	"sync"
	"time"
)

// parsedQueue lets requests wait for the share of parsed bodies.
type parsedQueue struct {
	mu       sync.Mutex    // guards released, and the changes of the share
	released chan struct{} // closed at the next release; nil if no request waits
}

// ReserveParsed takes bytes for the parsed body from the memory limit, until Route returns. It waits
// up to Limits.HeadTimeout for the decisions on other requests. The rules of Wait apply.
func (r *Request) ReserveParsed(bytes int64) error {
	if most := r.server.budget.Parsed.Size(); most > 0 && r.parsed+bytes > most {
		return &Fault{
			Status: http.StatusRequestEntityTooLarge, Type: "http_request_error",
			Detail: fmt.Sprintf("parsing the request body needs %d bytes of memory, more than half of limits.buffers", r.parsed+bytes),
		}
	}
	return r.Wait(func() error {
		var timeout <-chan time.Time
		for {
			released, err := r.takeParsed(bytes)
			if released == nil {
				return err
			}
			if timeout == nil {
				timeout = time.After(r.settings.Limits.HeadTimeout)
			}
			select {
			case <-released:
			case <-timeout:
				return noMemoryForBody()
			}
		}
	})
}

// takeParsed reserves bytes. If other parsed bodies are in the way, it returns a channel that is
// closed when another try may succeed.
func (r *Request) takeParsed(bytes int64) (released <-chan struct{}, err error) {
	q, share := &r.server.parsed, &r.server.budget.Parsed
	q.mu.Lock()
	defer q.mu.Unlock()
	if share.Reserve(bytes) {
		r.parsed += bytes
		return nil, nil
	}
	if share.Taken() == 0 || r.parsed > 0 { // requests that hold memory could wait for each other
		return nil, noMemoryForBody()
	}
	if q.released == nil {
		q.released = make(chan struct{})
	}
	return q.released, nil
}

// ReleaseParsed gives back what ReserveParsed has taken, and the memory of parsed responses, before Route returns.
func (r *Request) ReleaseParsed() {
	r.claims.Parsed.Release()
	if r.parsed == 0 {
		return
	}
	q := &r.server.parsed
	q.mu.Lock()
	defer q.mu.Unlock()
	r.server.budget.Parsed.Release(r.parsed)
	r.parsed = 0
	if q.released != nil {
		close(q.released)
		q.released = nil
	}
}
