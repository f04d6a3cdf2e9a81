package proxy

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// readBody is a part of the request body that was read before the request was routed.
type readBody struct {
	content   []byte
	end       []byte // end holds the last chunk with its trailers, if the body is chunked and complete.
	reserved  int64  // The content takes this much of the memory limit.
	err       error  // err says why reading failed; the body cannot be forwarded then.
	neverFits bool   // The body alone exceeds the memory for bodies, so a retry would fail too.
}

// ReadBody reads the request body until it is complete, or until more returns false for the part
// that has arrived. The rest follows when the request is forwarded. Only Route and Overdue may call it.
// It blocks while the client sends, which does not count for Router.Limit.
func (r *Request) ReadBody(more func(part []byte) bool) (body []byte, complete bool, err error) {
	if r.early.err != nil {
		return nil, false, r.early.err
	}
	if r.body.Done() || len(r.early.content) > 0 && !more(r.early.content) {
		return r.early.content, r.body.Done(), nil
	}
	err = r.Wait(func() error {
		responses := &r.claims.Received
		responses.SetPaused(true)
		defer responses.SetPaused(false)
		r.early.err = r.readEarly(more)
		return r.early.err
	})
	if len(r.early.content) >= largeBody {
		r.BeforeLongCall()
	}
	return r.early.content, r.body.Done(), err
}

// largeBody is the size from which parsing a body counts as a long computation.
const largeBody = 16 << 10

// EarlyBody returns the whole body if it is known: ReadBody has read it, or there is none. Otherwise
// it returns nil.
func (r *Request) EarlyBody() []byte {
	switch {
	case !r.body.Done():
		return nil
	case r.early.content == nil:
		return []byte{}
	}
	return r.early.content
}

// MaxBody returns the size of the largest body that ReadBody reads.
func (r *Request) MaxBody() int64 { return r.settings.Limits.Body }

// readEarly moves the body to r.early.
func (r *Request) readEarly(more func(part []byte) bool) error {
	return r.readPieces(r.awaitPiece, func(piece []byte) (bool, error) {
		switch {
		case !r.keepEarly(piece):
			return false, noMemoryForBody()
		case len(piece) > 0 && !more(r.early.content):
			return false, nil
		case int64(len(r.early.content)) > r.MaxBody():
			return false, bodyTooLarge(r.MaxBody(), "script.body")
		}
		return true, nil
	})
}

// readPieces passes the body to take, until that fails or returns false. A piece may be empty. await waits for
// the next one.
func (r *Request) readPieces(await func() error, take func(piece []byte) (more bool, err error)) error {
	for !r.body.Done() {
		data, n, err := r.nextBody()
		if err != nil {
			return invalidBody(err)
		}
		more, err := take(data)
		if r.body.Done() && r.req.Body().Kind == http1.Chunked {
			r.early.end = r.appendRequestEnd(nil)
		}
		r.conn.Advance(n)
		r.summary.Received += int64(n)
		switch {
		case err != nil || !more:
			return err
		case n > 0:
			continue
		}
		if err := r.invite(); err != nil {
			return err
		}
		if err := await(); err != nil {
			return err
		}
	}
	r.conn.ReleaseBuffer()
	return nil
}

// maxTurnWait limits how long an HTTP/2 stream waits for data while others on its connection get some.
const maxTurnWait = 5 * time.Minute

// errSilent means that the client's connection has carried no part of a body for some time.
var errSilent = errors.New("the client has sent nothing")

// awaitPiece waits for more of the body, for up to Limits.HeadTimeout.
func (r *Request) awaitPiece() error {
	limit := r.settings.Limits.HeadTimeout
	return silenceAs(r.awaitData(limit), limit, "limits.head_timeout")
}

// silenceAs replaces errSilent with the fault that names the limit.
func silenceAs(err error, limit time.Duration, key string) error {
	if errors.Is(err, errSilent) {
		return requestTooSlow(limit, key)
	}
	return err
}

// awaitData waits for more of the body. It returns errSilent when the client's connection has carried none for
// the time limit. The streams of an HTTP/2 connection take turns, so data for any of them counts.
func (r *Request) awaitData(limit time.Duration) error {
	began := r.server.loop.Now()
	for left := limit; ; {
		r.conn.SetReadLimit(left)
		switch err := r.conn.Fill(stream.BodyBuffer, nil); {
		case err == nil:
			return nil
		case err != stream.ErrTimeout: //nolint:errorlint // never wrapped
			return clientGone(err)
		}
		now, lastData := r.server.loop.Now(), began
		if st := r.client.stream; st != nil {
			lastData = max(began, st.LastSessionData())
		}
		if lastData == began || now >= lastData+limit {
			return errSilent
		}
		if left = min(lastData+limit, began+maxTurnWait) - now; left <= 0 {
			return requestTooSlow(max(limit, maxTurnWait), "only other streams of the connection had data")
		}
	}
}

// keepEarly appends a piece of the body. It reports false if that exceeds the memory limit.
func (r *Request) keepEarly(data []byte) bool {
	size := int64(len(r.early.content) + len(data))
	for spare := size; !r.growEarly(size, spare); spare /= 2 {
		if spare == 0 {
			r.early.neverFits = size > r.server.budget.Bodies.Size()
			return false
		}
	}
	r.early.content = append(r.early.content, data...)
	return true
}

// growEarly makes room for size bytes of the body, and for up to spare more if it has to allocate. It reports
// false if that exceeds the memory limit.
func (r *Request) growEarly(size, spare int64) bool {
	if size <= r.early.reserved {
		return true
	}
	grown := max(min(size+spare, r.MaxBody()), size, stream.SmallBuffer)
	if framing := r.req.Body(); framing.Kind == http1.Length {
		grown = min(grown, framing.Length)
	}
	if !r.server.budget.Bodies.Reserve(grown - r.early.reserved) {
		return false
	}
	r.early.reserved = grown
	r.early.content = append(make([]byte, 0, grown), r.early.content...)
	return true
}

func outOfBuffers() *Fault {
	return &Fault{Status: http.StatusServiceUnavailable, Type: "proxy_internal_response", Detail: tooMany, RetryAfter: true}
}

var errNoBodyMemory = errors.New("no memory for the request body")

// noMemoryForBody returns the fault of a request whose body does not fit beside those of others.
func noMemoryForBody() *Fault {
	f := outOfBuffers()
	f.Detail, f.Err = errNoBodyMemory.Error()+" (limits.buffers)", errNoBodyMemory
	return f
}

// invite sends a 100 Continue to a client that waits for one.
func (r *Request) invite() error {
	if !r.req.ExpectContinue {
		return nil
	}
	r.req.ExpectContinue = false // the backend gets the body without asking for it
	return r.write([]byte("HTTP/1.1 100 Continue\r\n\r\n"))
}

// invalidBody returns the fault of a request body that breaks the rules of HTTP or exceeds max_body.
func invalidBody(err error) error {
	if broken, ok := errors.AsType[*http1.Error](err); ok {
		return badRequest(broken)
	}
	return err
}

func bodyTooLarge(limit int64, key string) *Fault {
	return &Fault{
		Status: http.StatusRequestEntityTooLarge, Type: "http_request_error", CloseClient: true,
		Detail: fmt.Sprintf("the request body is larger than %d bytes (%s)", limit, key),
	}
}

// adoptEarly moves what ReadBody has read to x.replay, with its part of the memory limit.
func (x *forwarding) adoptEarly() {
	x.replay.Adopt(func(dst []byte) []byte {
		if len(x.early.content) > 0 {
			dst = http1.AppendBody(dst, x.early.content, x.req.Body().Kind)
		}
		return x.appendUnedited(dst, x.early.end)
	}, &x.server.bodies, x.early.reserved)
	x.early = readBody{}
}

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
