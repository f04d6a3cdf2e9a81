package proxy

import (
	"errors"
	"fmt"
	"io"
	"time"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/source/cassette"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// recordingFilter adds a response body to the recording of its exchange. It is the first filter, and leaves
// the chain when the recording is complete or too large.
type recordingFilter struct {
	bodyFilter
	x *exchange
}

func (f *recordingFilter) write(data []byte) error {
	if f.x.recordBody(data, f.x.up.conn.Bytes()); f.x.tape.recording == nil {
		f.x.filters = f.bodyFilter
	}
	return f.bodyFilter.write(data)
}

func (f *recordingFilter) readAhead() bool { return f.bodyFilter.readAhead() || f.x.awaitStreamEnd() }

// end records a response that has no body, or whose body ends with its connection.
func (f *recordingFilter) end() error {
	f.x.endRecording(nil)
	return f.bodyFilter.end()
}

func (f *recordingFilter) abort(why error) {
	f.bodyFilter.abort(why)
	f.x.recordWithoutClient(why)
}

// aheadWait limits the wait for a response that is recorded while its client does not get it. It may have no end.
const aheadWait = 2 * time.Second

// recordAhead records a response that the client may never get in full, and leaves it in the buffer of
// its connection. One that is slow, long or invalid is left to forwardResponse.
func (x *exchange) recordAhead() {
	if x.tape.recording == nil || x.isEventStream() {
		return
	}
	x.startResponseBody()
	x.recordHead()
	x.recordFrom(x.resp.Size)
}

// recordWithoutClient records the rest of a response whose client has left after the head. An event stream
// ends at once instead, since its beginning can be played.
func (x *exchange) recordWithoutClient(why error) {
	fault, isFault := errors.AsType[*Fault](why)
	if r := x.tape.recording; r == nil || r.IsEventStream() || r.Abandoned() || !isFault || !fault.isClientGone() {
		return
	}
	x.up.release() // the client's next request may need the slot
	x.recordFrom(0)
}

// awaitStreamEnd waits once for the end of an HTTP/2 stream that has delivered its declared length, and reports
// whether it has waited. With the last byte, the client would go on before the exchange is recorded.
func (x *exchange) awaitStreamEnd() bool {
	if x.tape.awaitedEnd || x.up.stream == nil || x.up.stream.DeclaredLength() != int64(x.tape.recording.Size()) {
		return false
	}
	x.tape.awaitedEnd = true
	_ = x.readAhead(x.server.clock() + aheadWait) // the next read fails, too
	return true
}

// recordFrom records the rest of the body, which begins at this position in the buffer of its connection,
// if it ends within aheadWait.
func (x *exchange) recordFrom(at int) {
	var body, last []byte
	up, end := x.up.conn, x.server.clock()+aheadWait
	for !x.respBody.Done() {
		last = up.Bytes()[at:]
		data, n, err := x.respBody.Next(last)
		body, at = append(body, data...), at+n
		if err == nil && n == 0 {
			err = x.readAhead(end)
		}
		if whole := errors.Is(err, io.EOF) && x.respBody.Close(); err != nil && !whole || at > cassette.MaxBody {
			return
		}
	}
	x.recordBody(body, last)
}

// readAhead waits for more of the response, until end on the server's clock.
func (x *exchange) readAhead(end time.Duration) error {
	if x.up.conn.FillNow(stream.BodyBuffer) {
		return nil
	}
	left := end - x.server.clock()
	if left < time.Millisecond {
		return stream.ErrTimeout
	}
	x.up.conn.SetReadLimit(left)
	err := x.up.conn.Fill(stream.BodyBuffer, nil)
	if errors.Is(err, stream.ErrStopped) && x.upload.running {
		return x.upload.finished()
	}
	return err
}

// recordHead adds the response head to the recording.
func (x *exchange) recordHead() {
	buf, framing := x.responseHead(), x.resp.Body()
	var fields []cassette.Field
	for _, f := range x.resp.Fields {
		name := f.Name.Of(buf)
		if f.ID != http1.ContentLength && http1.DropsResponseField(f.ID, x.resp.Nominates && x.resp.Nominated(buf, name)) {
			continue
		}
		fields = append(fields, cassette.Field{Name: string(name), Value: string(f.Value.Of(buf))})
	}
	chunked := framing.Kind == http1.Chunked || framing.Kind == http1.UntilClose
	x.tape.recording.Head(x.resp.Status, string(x.resp.Reason.Of(buf)), fields, chunked)
	if x.halfClosed {
		x.tape.recording.Abandon()
	}
}

// recordBody adds a part of the response body to the recording. The exchange is recorded before the
// client gets its last byte, so that the next request is known. buf holds the trailer section.
func (x *exchange) recordBody(data, buf []byte) {
	if err := x.tape.recording.Body(data); err != nil {
		x.closeRecording()
		x.warnNotRecorded(err)
		return
	}
	if x.respBody.Done() {
		x.endRecording(buf)
	}
}

// endRecording records the exchange.
func (x *exchange) endRecording(buf []byte) {
	var trailer []cassette.Field
	for _, f := range x.respBody.Trailer {
		trailer = append(trailer, cassette.Field{Name: string(f.Name.Of(buf)), Value: string(f.Value.Of(buf))})
	}
	switch err := x.tape.recording.End(trailer); {
	case err == nil:
	case x.tape.recording.Kept(): // the cassette tries again, and reports a loss itself
		x.warnNotSaved(err)
	default:
		x.warnNotRecorded(err)
	}
	x.closeRecording()
}

// interruptRecording handles an exchange that ends before it is recorded. Of an event stream, which
// may have no end, the events so far are recorded if the client or the service has ended it.
func (x *exchange) interruptRecording(by summary.Party, why string) {
	switch r := x.tape.recording; {
	case r == nil:
	case r.IsEventStream() && by != summary.ByProxy:
		if by == summary.ByBackend {
			r.Truncate()
		} else {
			r.Interrupt()
		}
		x.respBody.Trailer = nil
		x.endRecording(nil)
	case x.tape.reached:
		if by == summary.ByClient {
			why += "; let the app wait for the whole response while you record, or test a timeout with a fault that delays a recorded response"
		}
		x.warnNotRecorded(fmt.Errorf("the request was not recorded in %s: its response is incomplete: %s", x.policy.Cassette.File(), why))
	default:
		x.reportUnrecorded(why)
	}
	x.closeRecording()
}

func (x *exchange) closeRecording() {
	if x.tape.recording != nil {
		x.tape.recording.Close()
		x.tape.recording = nil
	}
}
