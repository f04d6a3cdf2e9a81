package proxy

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
)

// clientWriteLimit limits the time in which a client accepts no bytes, until a cluster
// policy applies.
const clientWriteLimit = 30 * time.Second

// forwardResponse sends the response to the client: head, body, trailers.
func (x *exchange) forwardResponse() error {
	if x.client.inMemory {
		x.dropDelegatedBody()
	}
	framing := x.resp.Body()
	x.respFrame = x.clientFraming(framing)
	persistent := x.keepsClient()
	x.out = x.appendResponseHead(x.out[:0], x.respFrame)
	sameLength := x.chooseFilters()
	if x.client.stream != nil && x.up.stream != nil {
		x.joinStreams(sameLength)
	}
	x.out = append(x.appendConnection(x.out, persistent), "\r\n"...)
	if x.policy.Session.Exists() && x.up.backend != nil {
		x.tagSession()
	}
	if x.traits.translated && !x.client.inMemory {
		x.warnOfSendfile()
	}
	x.summary.Status = x.resp.Status
	if framing.Kind == http1.None {
		x.noteGRPCStatus(x.resp.Fields, x.responseHead())
	}
	x.hopByHopNames = x.hopByHopNames[:0]
	if framing.Kind == http1.Chunked {
		x.hopByHopNames = appendNominated(x.hopByHopNames, &x.resp.Head, x.responseHead())
	}
	x.beginDownload()
	x.startResponseBody()
	x.up.conn.Advance(x.resp.Size)
	x.conn.SetWriteLimit(x.policy.StreamIdle)
	if err := x.forwardBodyUntilStop(); err != nil {
		x.filters.abort(err)
		return x.explainStall(err)
	}
	uploaded := x.finishUpload()
	x.releaseUpstream(uploaded)
	if err := x.drainQueue(); err != nil {
		return x.explainStall(err)
	}
	switch {
	case !uploaded && (!persistent || !x.skipBody()):
		x.ending = lingeringClose
	case !persistent:
		x.ending = x.closeMode()
	}
	return nil
}

// explainStall returns err. If a write to a client that is still connected has timed out, its text names the limit.
func (x *exchange) explainStall(err error) error {
	if fault, ok := errors.AsType[*Fault](err); ok && fault.isClientGone() && errors.Is(fault.Err, stream.ErrTimeout) && !x.halfClosed {
		fault.Detail = fmt.Sprintf("the client has stopped reading: timeout after %v (timeouts.stream_idle)", x.policy.StreamIdle)
	}
	return err
}

// startResponseBody prepares to read the body after the response head.
func (x *exchange) startResponseBody() {
	x.respBody.StartLenient(x.resp.Body())
	x.respBody.AllowTrailer(x.settings.Limits.responseHead().Head)
}

// closeMode returns how to close a connection after its last response. If the client has
// sent, or may be sending, another request, a plain close would reset the connection and
// could destroy the response (RFC 9112, 9.6). A client that asked for the close itself
// needs no lingering, unless more bytes have arrived.
func (r *Request) closeMode() ending {
	if r.client.stream != nil {
		return closeNow
	}
	unread := len(r.conn.Bytes()) > 0 || r.conn.FillNow(stream.SmallBuffer)
	if unread || r.req.Persistent() && !r.halfClosed {
		return lingeringClose
	}
	return closeNow
}

// clientFraming returns the framing of the response body for the client.
func (x *forwarding) clientFraming(f http1.Framing) http1.Framing {
	switch f.Kind {
	case http1.UntilClose:
		f.Kind = http1.Chunked
	case http1.None:
		if x.resp.Status == 204 || x.resp.Interim() {
			return http1.Framing{} // RFC 9110, 8.6
		}
	}
	if f.Kind == http1.Chunked && x.req.Minor == 0 {
		f.Kind = http1.UntilClose
	}
	return f
}

// keepsClient reports whether the client connection can carry another request after this
// response.
func (x *exchange) keepsClient() bool {
	return x.canKeepAlive() && x.respFrame.Kind != http1.UntilClose && !x.waitsForContinue() && !x.leavesBodyUnread()
}

// canKeepAlive reports whether the client may send another request on this connection. A
// client that has sent its FIN may have sent more requests before it.
func (x *forwarding) canKeepAlive() bool {
	if !x.req.Persistent() || x.client.mustEnd() || x.client.isDrained() {
		return false
	}
	return !x.halfClosed || x.upload.running || len(x.conn.Bytes()) > 0 || x.conn.FillNow(stream.SmallBuffer)
}

// forwardBody copies the response body through its filters to the client. It writes everything that has
// arrived before it waits for more.
func (x *exchange) forwardBody() error {
	up := x.up.conn
	for !x.respBody.Done() {
		data, n, err := x.respBody.Next(up.Bytes())
		switch {
		case err != nil:
			return x.invalidBody(err)
		case n > 0:
			if err = x.filters.write(data); err == nil && x.respBody.Done() {
				return x.endBody(n)
			}
			up.Advance(n)
		case !x.filters.readAhead():
			if err = x.filters.flush(); err == nil {
				err = x.readMoreBody()
			}
		}
		if err != nil {
			return err
		}
	}
	return x.endBody(0)
}

// endBody completes the response. Its last n bytes, which hold the trailer section, are still in the
// buffer of the backend's connection.
func (x *exchange) endBody(n int) error {
	if x.respBody.Deviations != 0 {
		x.noteDeviations(x.respBody.Deviations)
	}
	err := x.filters.end()
	if n > 0 {
		x.up.conn.Advance(n)
	}
	return err
}

// invalidBody returns the fault of a malformed response body. The client gets the bytes
// before the error; if the response head was not sent yet, it gets an error response
// instead.
func (x *exchange) invalidBody(err error) error {
	b := x.up.backend
	x.server.warn("a backend sent an invalid HTTP response", b, err)
	if x.responseStarted {
		_ = x.filters.flush() // the client connection is aborted anyway
	}
	return badResponse(b, err)
}

// flush writes the pending bytes. The first ones are the head of the final response.
func (x *exchange) flush() error {
	if len(x.out) == 0 {
		return nil
	}
	x.responseStarted = true
	err := x.write(x.out)
	x.out = x.out[:0]
	return err
}

func (r *Request) write(p []byte) error {
	if len(p) == 0 {
		return nil
	}
	if err := r.conn.Write(p); err != nil {
		return clientGone(err)
	}
	r.summary.Sent += int64(len(p))
	return nil
}

// readMoreBody waits for more of the response body.
func (x *exchange) readMoreBody() error {
	if x.unfiltered() {
		if err := x.awaitRoom(); err != nil {
			return err
		}
		if s := x.up.source; s != nil {
			if sent, err := s.sendRest(x); sent {
				return err
			}
		}
		if pipe := x.responsePipe(); pipe != nil {
			return x.spliceBody(pipe)
		}
	}
	return x.bodyReadResult(x.fillBody(x.bodyLimit()))
}

// responsePipe is pipeFor for the response. It returns nil while memory is short, because a slow client
// would hold the pipe for long.
func (x *exchange) responsePipe() *stream.Pipe {
	if x.server.budget.IsShort() {
		return nil
	}
	return x.pipeFor(&x.respBody, x.up.conn, x.conn)
}

// minSplice is the smallest rest of a body worth a pipe: for 100 KB, splicing saves 40 %
// of the exchange's CPU time, for 1 MB 65 %.
const minSplice = 64 << 10

// pipeFor returns a pipe for the rest of a body, or nil if the rest is short or the
// connections cannot be spliced.
func (r *Request) pipeFor(body *http1.Body, from, to *stream.Conn) *stream.Pipe {
	if body.Left() < minSplice {
		return nil
	}
	return r.server.loop.LendPipe(from, to)
}

// spliceBody forwards the rest of the response body through a pipe, without copying it.
func (x *exchange) spliceBody(pipe *stream.Pipe) error {
	defer pipe.Release()
	for !x.respBody.Done() {
		x.up.conn.SetReadLimit(x.bodyLimit())
		n, err := x.up.conn.FillPipe(pipe, x.respBody.Left(), x.clientToWatch())
		if err := x.bodyReadResult(err); err != nil {
			return err
		}
		if err := x.conn.WritePipe(pipe); err != nil {
			return clientGone(err)
		}
		x.respBody.Skip(n)
		x.summary.Sent += int64(n)
	}
	return nil
}

// bodyLimit returns the limit of the next wait for the response body. An upload has timeouts of its
// own, so the waits can be short while it runs, and the client is checked between them.
func (x *forwarding) bodyLimit() time.Duration {
	switch {
	case x.uploading():
		return min(deliveryInterval, x.policy.StreamIdle)
	case x.hasLeftStream() && x.tape.recording == nil:
		return min(streamEndWait, x.policy.StreamIdle)
	case x.halfClosed:
		return min(x.settings.Limits.HalfClosePause, x.policy.StreamIdle)
	case x.isCopy():
		return min(copyTime, x.policy.StreamIdle)
	}
	return x.policy.StreamIdle
}

// bodyReadResult handles the result of a wait for more of the response body.
func (x *exchange) bodyReadResult(err error) error {
	switch {
	case err == nil:
		if x.upload.running {
			x.upload.idle.touch()
		}
		return nil
	case err == stream.ErrHalfClosed: //nolint:errorlint // never wrapped
		x.beginHalfClose()
		return nil
	case err == stream.ErrLost: //nolint:errorlint // never wrapped
		return clientGone(err)
	case err == stream.ErrStopped: //nolint:errorlint // never wrapped
		return x.upload.finished()
	case err == stream.ErrTimeout && x.uploading(): //nolint:errorlint // never wrapped
		return x.upload.checkClient()
	case err == stream.ErrTimeout && x.halfClosed: //nolint:errorlint // never wrapped
		return clientGone(err)
	case errors.Is(err, io.EOF) && x.respBody.Close():
		return nil
	}
	return x.bodyTruncated(err)
}

// finishUpload ends the upload, after the response is complete, and reports whether the
// whole request was sent. A client that waits for a 100 Continue may leave out its body
// now.
func (x *forwarding) finishUpload() bool {
	if x.upload.running && x.client.stream != nil {
		x.client.stream.Flush()
	}
	if x.upload.running && !x.waitsForContinue() {
		if err := x.upload.complete(); err != nil {
			x.warnOfCutUpload(err)
		}
	}
	x.upload.stop()
	return x.requestSent
}

// releaseUpstream keeps the connection for further requests if both messages are complete
// and no bytes can follow the response; otherwise it closes the connection.
func (x *forwarding) releaseUpstream(uploaded bool) {
	up := x.up
	x.up.conn, x.up.stream = nil, nil
	if up.backend == nil {
		up.close(x.server)
		return
	}
	up.release()
	up.reusable, up.completed = true, uploaded
	if uploaded && x.traits.translated && !x.translator.Ended() {
		x.readOn(up.conn, func() bool { return true }, func() {}) // a close would lose the program's errors, and end it at its next output
		return
	}
	if uploaded && x.endsAfterHead(&up) {
		x.server.endAfterHead(up.conn)
		return
	}
	if up.stream != nil || !uploaded || !x.resp.Persistent() || len(up.conn.Bytes()) > 0 || x.respUntilClose() || x.resp.ForbiddenBody() || up.framingInDoubt {
		up.close(x.server)
		return
	}
	idle := idleConn{up.conn, x.policy.TLS, up.proxyHeader, up.generation, x.server.loop.Now()}
	if up.dedicated {
		x.client.keepDedicated(idle, up.backend)
		return
	}
	up.pool.put(idle, x.policy)
}

func (x *forwarding) respUntilClose() bool {
	return x.resp.Body().Kind == http1.UntilClose
}

// noteDeviations logs how a response breaks the grammar, once for each kind and backend. If
// that makes the end of the response uncertain, the connection will not be reused.
func (x *forwarding) noteDeviations(found http1.Deviations) {
	x.up.framingInDoubt = x.up.framingInDoubt || found.FramingInDoubt()
	known := http1.Deviations(x.up.pool.deviations.Or(uint32(found)))
	for reason := range (found &^ known).All() {
		x.server.options.Log.WithFields(logrus.Fields{
			"cluster": x.up.backend.ClusterName(), "backend": x.up.backend.String(), "reason": reason.Error(),
		}).Warn("a backend sent an invalid HTTP response, which was repaired")
	}
}
