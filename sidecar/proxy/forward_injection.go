package proxy

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// Injection is a failure that the router wants for a test. It never counts against a backend.
type Injection struct {
	// Delay is the time for which the response is held. The request is forwarded at once.
	Delay time.Duration
	// Jitter is the longest random time that is added to Delay.
	Jitter time.Duration
	// Rate limits the response body, in bytes per second. Zero means no limit.
	Rate int64
	// Cut breaks the connection after this many bytes of the response body. With -1, it never breaks.
	Cut int64
	// Reset resets the connection instead of responding.
	Reset bool
	// Hang leaves the request without a response.
	Hang bool
	// Text describes the failure.
	Text string
	// By names the source of the failure in messages. Empty means the script.
	By string
	// Until is the time at which a tunnel asks Options.Inject again. Zero means never.
	Until time.Time
}

// longestHang ends a request that gets no response although its client waits.
const longestHang = time.Hour

// shapingTick is the interval at which a limited body continues.
const shapingTick = 50 * time.Millisecond

// injectionCounts count injected failures by kind.
type injectionCounts struct{ delay, rate, cut, reset, hang atomic.Uint64 }

func (c *injectionCounts) all() map[string]uint64 {
	return map[string]uint64{"delay": c.delay.Load(), "rate": c.rate.Load(), "cut": c.cut.Load(), "reset": c.reset.Load(), "hang": c.hang.Load()}
}

// inject delays a request that is not forwarded, or ends it without a response.
func (x *exchange) inject(i *Injection) error {
	x.noteInjection(i)
	if x.forwards() {
		return nil // see holdResponse
	}
	if err := x.delay(i); err != nil {
		return err
	}
	switch {
	case i.Hang:
		x.server.counts.injections.hang.Add(1)
		if err := x.pause(longestHang); err != nil {
			return err
		}
		return i.ended("no response")
	case i.Reset:
		return x.injectReset(i)
	}
	return nil
}

func (x *exchange) noteInjection(i *Injection) {
	x.summary.Note = "injected by " + i.by() + ": " + i.Text
	x.summary.Effects |= summary.Injected
}

// injectReset counts a reset, and returns its fault.
func (x *exchange) injectReset(i *Injection) *Fault {
	x.server.counts.injections.reset.Add(1)
	fault := x.broken(i, "a reset connection")
	fault.ResetClient = !x.isGRPC()
	return fault
}

// broken returns the fault that stands for a broken connection. A gRPC client gets UNAVAILABLE for that, but would
// take the reset of its stream for INTERNAL, and not call again.
func (x *exchange) broken(i *Injection, what string) *Fault {
	fault := i.ended(what)
	if x.isGRPC() {
		fault.Status = http.StatusBadGateway
	}
	return fault
}

// forwards reports whether the decision, which has an injection, sends the request to a cluster.
func (x *exchange) forwards() bool {
	d := &x.decision
	return d.Fault == nil && d.Respond == nil && !d.Inject.Hang && !d.Inject.Reset
}

// holdResponse delays the result of fetch: a response, or err. It returns err, or why the client
// waits no longer.
func (x *exchange) holdResponse(err error) error {
	if _, ofBackend := x.result(err); err != nil && !ofBackend {
		return err
	}
	if err != nil {
		return cmp.Or(x.delay(x.decision.Inject), err)
	}
	x.recordAhead()
	if err = x.delay(x.decision.Inject); err != nil && x.decision.Mirror != nil {
		x.mirrorWithoutClient(err)
	}
	return err
}

// longestDelay returns for how long a backend may be unable to read, because its response is held. i may be nil.
func (i *Injection) longestDelay() time.Duration {
	if i == nil {
		return 0
	}
	return i.Delay + i.Jitter
}

func (i *Injection) randomDelay() time.Duration {
	return i.Delay + time.Duration(rand.Float64()*float64(i.Jitter))
}

// perTick returns how many of these bytes may be written at once.
func (i *Injection) perTick(size int) int {
	if i.Rate == 0 {
		return size
	}
	return int(min(int64(size), max(i.Rate/int64(time.Second/shapingTick), 1)))
}

func (x *exchange) delay(i *Injection) error {
	delay := i.randomDelay()
	if delay == 0 {
		return nil
	}
	x.server.counts.injections.delay.Add(1)
	return x.pause(delay)
}

// ended returns the fault of a request that gets no response, or not all of it.
func (i *Injection) ended(what string) *Fault {
	return &Fault{Type: "proxy_internal_error", Detail: i.by() + " has injected " + what, CloseClient: true}
}

func (i *Injection) by() string { return cmp.Or(i.By, "the script") }

// pause waits, unless the client is lost or the server stops.
func (x *exchange) pause(d time.Duration) error {
	x.reportPause(d)
	defer x.endWait(false)
	for end := x.server.clock() + d; ; {
		left := end - x.server.clock()
		switch {
		case left <= 0:
			return nil
		case x.halfClosed && left > x.settings.Limits.HalfClose: // it waits no longer for a response
			return clientGone(io.EOF)
		}
		if err := x.followBody(); err != nil {
			return err
		}
		switch err := x.watchClient(left); {
		case err == nil, err == stream.ErrTimeout: //nolint:errorlint // never wrapped
		case errors.Is(err, io.EOF):
			x.halfClosed = true
		default:
			return clientGone(err)
		}
	}
}

// followBody keeps the request body moving during a pause, because the client's FIN waits behind it.
// The error is a fault of the client.
func (x *exchange) followBody() error {
	switch {
	case x.upload.running && x.up.conn.Halted(): // its task has ended
		return x.upload.finished()
	case x.upload.running:
		x.upload.idle.touch() // the client may wait for the response before it sends more
	case x.discards():
		return invalidBody(x.discardArrived())
	}
	return nil
}

// discards reports whether a part of the body is still to come that no backend will get.
func (x *exchange) discards() bool { return !x.forwards() && x.early.err == nil && !x.body.Done() }

// watchClient waits for at most limit. It returns io.EOF when the client has sent its FIN.
func (x *exchange) watchClient(limit time.Duration) error {
	isStream := x.client.stream != nil // its input ends with the request, although the client stays
	if !x.upload.running && !x.halfClosed && (x.discards() || !isStream && len(x.conn.Bytes()) < stream.SmallBuffer) {
		x.conn.SetReadLimit(limit)
		return x.conn.Fill(stream.SmallBuffer, nil)
	}
	time.Sleep(min(limit, shapingTick))
	switch {
	case x.conn.Halted():
		return stream.ErrStopped
	case !x.conn.Ended():
		return nil
	case isStream:
		return stream.ErrLost
	}
	return io.EOF
}

// shapes reports whether the response body is limited or cut.
func (x *exchange) shapes() bool {
	i := x.decision.Inject
	return i != nil && (i.Rate > 0 || i.Cut >= 0)
}

// respondShaped sends the response in x.out, whose body has this size, as the injection says.
func (x *exchange) respondShaped(body int) error {
	head, rest := x.out[:len(x.out)-body], x.out[len(x.out)-body:]
	if err := x.write(head); err != nil {
		return err
	}
	x.out, x.respFrame = nil, http1.Framing{} // rest is already framed
	shaper := shapingFilter{bodyFilter: bodyFramer{x}, x: x}
	return shaper.write(rest)
}

// shapingFilter slows a response body down, or cuts it, as the injection says.
type shapingFilter struct {
	bodyFilter
	x *exchange

	// passed counts the bytes of the body so far.
	passed int64
}

func (f *shapingFilter) write(data []byte) error {
	x, i := f.x, f.x.decision.Inject
	cut := i.Cut >= 0 && f.passed+int64(len(data)) >= i.Cut
	if cut {
		data = data[:i.Cut-f.passed]
	}
	f.passed += int64(len(data))
	for len(data) > 0 {
		n := i.perTick(len(data))
		if err := f.bodyFilter.write(data[:n]); err != nil {
			return err
		}
		if err := f.flush(); err != nil {
			return err
		}
		if data = data[n:]; i.Rate > 0 {
			x.server.counts.injections.rate.Add(1)
			time.Sleep(time.Duration(n) * time.Second / time.Duration(i.Rate))
			if x.conn.Halted() {
				return clientGone(stream.ErrStopped)
			}
		}
	}
	if cut {
		return x.injectCut(f)
	}
	return nil
}

// injectCut sends the client all that f has taken, counts a cut, and returns its fault.
func (x *exchange) injectCut(f bodyFilter) error {
	if err := f.flush(); err != nil {
		return err
	}
	x.server.counts.injections.cut.Add(1)
	return x.broken(x.decision.Inject, "a cut response")
}

// messageCutFilter moves an injected cut of a gRPC response to the start of the message that it would split.
// A client reports a status inside a message as INTERNAL, whichever it is.
type messageCutFilter struct {
	bodyFilter
	x *exchange

	prefix    [5]byte // A message begins with a flag and its length.
	collected int     // So many bytes of the next prefix have arrived.
	left      int64   // So many bytes of the present message are still to come.
	messages  int64   // The messages so far have this size.
}

func (f *messageCutFilter) write(data []byte) error {
	for len(data) > 0 {
		take := f.takePrefix
		if f.left > 0 {
			take = f.takeContent
		}
		n, err := take(data)
		if err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}

// takePrefix holds a prefix back until it is complete, and cuts the response there unless the whole message may pass.
func (f *messageCutFilter) takePrefix(data []byte) (int, error) {
	n := copy(f.prefix[f.collected:], data)
	if f.collected += n; f.collected < len(f.prefix) {
		return n, nil
	}
	f.collected, f.left = 0, int64(binary.BigEndian.Uint32(f.prefix[1:]))
	if f.messages += int64(len(f.prefix)) + f.left; f.messages > f.x.decision.Inject.Cut {
		return n, f.x.injectCut(f)
	}
	return n, f.bodyFilter.write(f.prefix[:])
}

func (f *messageCutFilter) takeContent(data []byte) (int, error) {
	n := int(min(f.left, int64(len(data))))
	f.left -= int64(n)
	return n, f.bodyFilter.write(data[:n])
}
