package proxy

import (
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/replay"
)

// upload sends the rest of a request body to the backend. It has a task of its own, so
// that the response can begin before the request ends. While it runs, only it reads from
// the client and writes to the backend.
type upload struct {
	x         *forwarding
	running   bool
	began     time.Duration // began is on the loop's clock.
	task      sync.WaitGroup
	kept      []byte // kept is the start of the request that is still to be written.
	buf       []byte
	deposit   deposit      // deposit is held until the task reads from the client, which may be long after its start.
	needless  atomic.Bool  // The body will not be sent again.
	started   atomic.Bool  // A part of the body has arrived.
	forgotten atomic.Bool  // The body is too long to be sent again.
	writing   atomic.Bool  // The task waits for the backend.
	idle      idleTimer    // idle measures the silence of both directions.
	missing   atomic.Int64 // This many bytes of a body with a length were unread when the write began.
	keptSize  atomic.Int64 // x.replay held this many bytes when the write began.
	fault     error        // fault is set if the client or the disk caused the end; it is valid after task.Wait.
}

// takeBuffered moves the part of the body that has arrived to x.replay. A short body that
// arrived with the head is complete then and needs no upload task.
func (x *forwarding) takeBuffered() error {
	for !x.body.Done() {
		moved, err := x.replay.Fill(x.takeBody)
		if err != nil {
			return err
		}
		if !moved && !x.fillBuffered() {
			return nil
		}
	}
	x.conn.ReleaseBuffer()
	return nil
}

// awaitShortBody waits a moment for a short body that the client sends apart from its head, so that
// the request is the only packet of a new connection.
//
// A server whose accept queue is full falls back to SYN cookies, and answers a second
// packet with a reset if it has dropped the first.
func (x *forwarding) awaitShortBody() {
	if left := x.body.Left(); left == 0 || left < x.req.Body().Length || left > stream.BodyBuffer || x.req.ExpectContinue {
		return
	}
	x.conn.SetReadLimit(shortBodyWait)
	if len(x.conn.Bytes()) > 0 || x.conn.Fill(stream.BodyBuffer, nil) == nil { // the upload reports errors
		_ = x.takeBuffered() // a body with a length has no syntax
	}
}

const shortBodyWait = 100 * time.Millisecond

// fillBuffered reads more of the body without waiting. It reports false if nothing has
// arrived, the body is too long for a retry, or splicing is cheaper.
func (x *forwarding) fillBuffered() bool {
	return x.body.Left() < minSplice && x.replay.Len()+stream.BodyBuffer <= replay.Free && x.conn.FillNow(stream.BodyBuffer)
}

// takeBody appends a piece of the request body to dst, framed for the backend, and reports
// whether there was one.
func (x *routed) takeBody(dst *[]byte) (bool, error) {
	data, n, err := x.nextBody()
	if len(data) > 0 {
		*dst = http1.AppendBody(*dst, data, x.req.Body().Kind)
	}
	if err == nil && x.body.Done() && x.req.Body().Kind == http1.Chunked {
		start := len(*dst)
		*dst = x.appendRequestEnd(*dst)
		*dst = x.appendUnedited((*dst)[:start], (*dst)[start:])
	}
	x.conn.Advance(n)
	x.summary.Received += int64(n)
	if err == nil {
		return n > 0, nil
	}
	return false, invalidBody(err)
}

// start starts the task. It first writes kept, a head with a part of the body, unless that is nil.
func (u *upload) start(kept []byte) {
	u.running, u.fault, u.kept = true, nil, kept
	u.began = u.x.server.loop.Now()
	u.deposit = u.x.admission.deposit.splitForUpload()
	u.started.Store(kept != nil)
	u.needless.Store(false)
	u.forgotten.Store(!u.x.replay.Intact())
	u.idle.start(u.x.server.loop, u.x.policy.StreamIdle)
	u.x.conn.SetReadLimit(u.x.policy.StreamIdle)
	u.task.Go(u.run)
}

// run sends the body, then wakes the task that waits for the response: it handles the
// upload's fault, or begins to watch the client.
func (u *upload) run() {
	defer u.x.up.conn.Stop()
	u.fault = u.x.server.contained(u.forward)
	u.deposit.release(u.x.server.budget)
}

// forward copies the body until it is complete or either side fails. It returns an error
// only if the client or the disk caused the end: a backend that stops reading may have sent its
// response.
func (u *upload) forward() error {
	x := u.x
	if !u.writeKept() {
		return nil
	}
	if file := x.replay.File(); file != nil {
		if sent, err := u.writeFile(file); !sent {
			return err
		}
	}
	for !x.body.Done() {
		u.buf = u.buf[:0]
		err := u.takeArrived()
		if err == nil && len(u.buf) == 0 && !x.body.Done() {
			u.deposit.release(x.server.budget)
			if pipe := x.pipeForUpload(); pipe != nil {
				return u.splice(pipe)
			}
			err = u.fill()
		}
		if u.responseMoves(err) {
			continue
		}
		if err != nil {
			return u.clientFault(err)
		}
		if len(u.buf) == 0 {
			continue
		}
		u.received()
		u.keepForReplay()
		if !u.write(u.buf) {
			return nil
		}
	}
	x.requestSent = true
	return nil
}

// fill waits for more of the body. A browser's uploads take turns on their HTTP/2 connection, so data for
// another one postpones the timeouts, up to maxTurnWait. A body without a length may be an idle stream of messages.
// On the connection of a trusted proxy or another sidecar, that data comes from unrelated clients.
func (u *upload) fill() error {
	x := u.x
	if x.client.stream == nil || x.req.Body().Kind != http1.Length || x.trusted || x.client.peer != nil {
		return x.conn.Fill(stream.BodyBuffer, nil)
	}
	end := x.server.loop.Now() + maxTurnWait
	for limit := u.idle.limit; limit > 0; limit = u.idle.left() {
		if x.restarts && !x.timedOut() {
			limit = min(limit, x.timeout/4) // another task enforces the timeout, so it has to be postponed early
		}
		x.conn.SetReadLimit(max(limit, time.Millisecond))
		if err := x.conn.Fill(stream.BodyBuffer, nil); err != stream.ErrTimeout { //nolint:errorlint // never wrapped
			return err
		}
		lastData := x.client.stream.LastSessionData()
		u.idle.touchAt(min(lastData, end-u.idle.limit))
		x.restartTimeout(x.server.loop.Now() - min(lastData, end-x.timeout))
	}
	return stream.ErrTimeout
}

// writeKept writes u.kept in pieces, so that a slow backend does not look idle. It reports whether
// the backend has accepted all of it.
func (u *upload) writeKept() bool {
	kept := u.kept
	u.kept = nil
	if kept != nil && u.x.up.stream != nil { // a stream takes no part of a head or of a chunk's size
		return u.write(kept)
	}
	for piece := range slices.Chunk(kept, stream.LargeBuffer) {
		if !u.write(piece) {
			return false
		}
		u.idle.touch()
	}
	return true
}

// write writes p to the backend, and reports whether it has accepted all of it.
func (u *upload) write(p []byte) bool {
	u.beginWrite()
	defer u.writing.Store(false)
	return u.x.up.conn.Write(p) == nil
}

func (u *upload) beginWrite() {
	u.missing.Store(u.x.body.Left() - int64(len(u.x.conn.Bytes())))
	u.keptSize.Store(int64(u.x.replay.Len()))
	u.writing.Store(true)
}

// pipeForUpload returns a pipe for the rest of the body, unless it has to be kept.
func (x *forwarding) pipeForUpload() *stream.Pipe {
	if x.savesBody() || x.tracker != nil && x.req.Body().Length-x.body.Left() <= MaxCaptured {
		return nil
	}
	return x.pipeFor(&x.body, x.conn, x.up.conn)
}

// takeArrived moves what has arrived of the body to u.buf, up to the size of a buffer, so that
// small chunks do not cost a system call each.
func (u *upload) takeArrived() error {
	for moved := true; moved && !u.x.body.Done() && len(u.buf) < stream.BodyBuffer; {
		var err error
		if moved, err = u.x.takeBody(&u.buf); err != nil {
			return err
		}
	}
	return nil
}

// splice forwards the rest of the body through a pipe, without copying it.
func (u *upload) splice(pipe *stream.Pipe) error {
	defer pipe.Release()
	x := u.x
	for !x.body.Done() {
		n, err := x.conn.FillPipe(pipe, x.body.Left(), nil)
		if u.responseMoves(err) {
			continue
		}
		if err != nil {
			return u.clientFault(err)
		}
		u.received()
		x.replay.Skip() // spliced bytes cannot be sent again
		u.forgotten.Store(true)
		x.body.Skip(n)
		x.summary.Received += int64(n)
		u.beginWrite()
		err = x.up.conn.WritePipe(pipe)
		u.writing.Store(false)
		if err != nil {
			return nil
		}
	}
	x.requestSent = true
	return nil
}

// received notes that a piece of the body has arrived.
func (u *upload) received() {
	u.started.Store(true)
	u.x.restartTimeout(0)
	u.idle.touch()
}

// responseMoves reports whether a read of the client timed out while the response is in
// use, and sets the limit of the next read.
func (u *upload) responseMoves(err error) bool {
	left := u.idle.left()
	if err != stream.ErrTimeout || left <= 0 { //nolint:errorlint // never wrapped
		return false
	}
	u.x.conn.SetReadLimit(left)
	return true
}

// checkClient returns a fault if the client has gone while the upload waits for the backend, and so reads
// nothing that would tell it. The upload goes on if the whole request can still arrive. The task that waits
// for the response calls it.
func (u *upload) checkClient() error {
	if !u.writing.Load() || !u.x.conn.HungUp() {
		return nil
	}
	if u.x.beginHalfClose(); !u.isTruncated() && !u.x.up.conn.Unreachable() && u.x.stayInBacklog(u.held()) == nil {
		u.x.up.release() // see finishDelivery
		return nil
	}
	return clientGone(io.ErrUnexpectedEOF)
}

// isTruncated reports whether a client that has ended is known not to have sent its whole body. Of a chunked
// body in a socket that is known only when it has been read.
func (u *upload) isTruncated() bool {
	if st := u.x.client.stream; st != nil {
		return !st.Received()
	}
	unread, known := u.x.conn.Unread()
	return known && u.writing.Load() && int64(unread) < u.missing.Load() // in this order, since the upload may read on
}

// complete waits for the end of an upload whose response is complete. Many servers refuse
// an upload early and read the rest: then both connections stay in use. complete gives up
// when the backend reads nothing for lingerSilent, or the client sends nothing for
// lingerTime. It returns an error if the backend has stalled, or the client has disconnected before the end.
func (u *upload) complete() error {
	ended := make(chan struct{})
	u.x.server.loop.Go(func() {
		u.task.Wait()
		close(ended)
	})
	u.idle.touch()
	ticker := time.NewTicker(lingerSilent)
	defer ticker.Stop()
	for {
		select {
		case <-ended:
			if fault, ok := errors.AsType[*Fault](u.fault); ok && fault.isClientGone() {
				return errBrokenOff
			}
			return nil
		case <-ticker.C:
		}
		silent := u.idle.silence()
		if writing := u.writing.Load(); silent >= lingerTime || silent >= lingerSilent && writing {
			u.stop()
			<-ended // the next upload reuses u.task
			if writing {
				return errNotTaken
			}
			return nil
		}
	}
}

// clientFault returns the fault for an upload that failed on the client's side; nil if the
// proxy stopped it.
func (u *upload) clientFault(err error) error {
	var fault *Fault
	switch {
	case errors.As(err, &fault):
		return fault
	case err == stream.ErrStopped: //nolint:errorlint // never wrapped
		return nil
	case err == stream.ErrTimeout && u.x.isGRPC(): //nolint:errorlint // never wrapped
		return callIdle(u.idle.limit)
	case err == stream.ErrTimeout: //nolint:errorlint // never wrapped
		return requestTooSlow(u.idle.limit, "timeouts.stream_idle")
	}
	return clientGone(err)
}

// keepForReplay appends the last piece to x.replay, unless the request gets too long for a
// retry.
func (u *upload) keepForReplay() {
	x := u.x
	if u.needless.Load() {
		x.replay.Skip()
	} else {
		x.replay.Append(u.buf, x.replayLimit())
	}
	if !x.replay.Intact() && x.server.budget.IsShort() {
		x.replay.Drop()
	}
	u.forgotten.Store(!x.replay.Intact())
}

// stop ends the upload, if it runs, and waits for its task. A body that the backend needs whole is completed instead.
func (u *upload) stop() {
	if !u.running {
		return
	}
	if u.x.owesBody() {
		u.task.Wait()
	}
	u.x.conn.Stop()
	if u.x.up.conn != nil {
		u.x.up.conn.Stop()
	}
	u.task.Wait()
	u.x.leaveBacklog(u.x.requestSent)
	u.x.conn.Continue()
	if u.x.up.conn != nil {
		u.x.up.conn.Continue()
	}
	u.running = false
}

// finished handles the end of the upload task while the exchange waits for the response.
// The error is a fault of the client.
func (u *upload) finished() error {
	u.task.Wait()
	u.x.leaveBacklog(u.x.requestSent)
	u.running, u.x.receivedAt = false, u.x.server.clock()
	if u.needless.Load() {
		u.x.replay.Release()
	}
	if u.fault != nil {
		return u.fault
	}
	if u.x.conn.Halted() {
		return clientGone(stream.ErrStopped) // the whole proxy is shutting down
	}
	u.x.up.conn.Continue()
	return nil
}

// owesBody reports whether an upload has to go on, even after a timeout or without its client.
func (x *forwarding) owesBody() bool {
	if !x.traits.needsWholeBody || !x.upload.running {
		return false
	}
	return !x.up.conn.Halted() && !x.up.conn.Unreachable() // the upload's task stops the connection at its end
}
