package proxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/backlog"
)

// Senders such as ffmpeg and log shippers close their connection when their last write has succeeded, and never
// learn of a loss. So what they have sent completely is delivered without them.

// errDelivered tells the access log that nothing of a request was lost with its client.
var errDelivered = errors.New("its request was delivered")

// finishDelivery delivers the rest of a complete request if the attempt ends because its client has
// disconnected. The connection or stream is closed afterwards, which tells the backend that.
func (x *forwarding) finishDelivery(why error) {
	fault, isFault := errors.AsType[*Fault](why)
	if !isFault || !x.owesDelivery(fault) {
		return
	}
	x.up.release() // clients that have left must not fill the backend's slots for those that wait
	complete, err := x.finishUnattendedUpload()
	if !complete {
		return
	}
	if err == nil {
		x.releaseBody()
		err = x.awaitArrival(x.capTimeout(x.responseLimit()))
	}
	if err != nil {
		x.warnOfLoss(err)
		return
	}
	x.up.completed = true
	if errors.Is(fault.Err, stream.ErrTimeout) { // only the wait for the response has ended
		fault.Err = errDelivered
	}
	if x.policy.Sidecars && x.up.stream != nil {
		x.up.stream.KeepRequest()
	}
}

// owesDelivery reports whether an attempt that ends for this reason has to deliver its request, if that is complete.
func (x *forwarding) owesDelivery(why *Fault) bool {
	switch {
	case !why.isClientGone() || x.up.conn == nil || x.up.backend == nil || x.up.opaque:
		return false
	case x.up.responded && x.resp.Status >= http.StatusBadRequest: // the backend has refused it
		return false
	case errors.Is(why, stream.ErrStopped) && !x.conn.HungUp(): // a shutdown ends requests with the same fault
		return false
	}
	return x.expectsDelivery()
}

// expectsDelivery reports whether a client that has disconnected may count on its request to be carried out.
func (r *Request) expectsDelivery() bool { return !r.onlyReads() && !r.waitingClient().Cancelled() }

// finishUnattendedUpload waits for the end of the upload. It returns false if the client has not sent a
// complete request, and otherwise an error if the backend has not taken it.
func (x *forwarding) finishUnattendedUpload() (complete bool, err error) {
	u := &x.upload
	if !u.running {
		return x.requestSent || u.fault == nil, notTakenUnless(x.requestSent)
	}
	for !x.up.conn.Halted() { // the upload's task stops it at its end
		if !x.conn.HungUp() || u.isTruncated() {
			return false, nil
		}
		if x.timedOut() {
			return true, errNotTaken
		}
		if err := x.pauseDelivery(maxArrivalCheck, u.held()); err != nil {
			return true, err
		}
	}
	if err := u.finished(); err != nil {
		return x.conn.Halted(), err
	}
	if x.requestSent && x.up.stream != nil { // a server drops the unread part of a body when its stream is reset
		x.awaitLastRead()
	}
	return true, notTakenUnless(x.requestSent)
}

func notTakenUnless(sent bool) error {
	if sent {
		return nil
	}
	return errNotTaken
}

// awaitLastRead gives the backend Limits.HalfClose to read the end of the request and respond.
func (x *forwarding) awaitLastRead() {
	x.up.conn.SetReadLimit(x.halfCloseLimit())
	_ = x.up.conn.Fill(stream.BodyBuffer, nil)
}

// releaseBody gives back the memory of a body that was written, and that no retry will need.
func (x *forwarding) releaseBody() {
	x.conn.ReleaseBuffer()
	x.upload.buf = nil
	if x.decision.Mirror == nil {
		x.replay.Drop()
	}
}

// maxArrivalCheck is the longest interval at which the kernel is asked about a delivery. No event announces its end.
const maxArrivalCheck = 250 * time.Millisecond

// awaitArrival waits until the backend's host has acknowledged everything that was written, for as long as it
// acknowledges anything, and at most for limit.
func (x *forwarding) awaitArrival(limit time.Duration) (err error) {
	defer func() { x.leaveBacklog(err == nil) }()
	u, loop := &x.up, x.server.loop
	for end, pause := loop.Now()+limit, stream.Tick; !u.hasArrived(); pause = min(2*pause, maxArrivalCheck) {
		switch {
		case u.conn.Halted():
			return stream.ErrStopped
		case u.conn.Lost():
			return io.ErrUnexpectedEOF
		case loop.Now() >= end:
			return errNotTaken
		}
		if err := x.pauseDelivery(pause, int64(x.replay.Len())); err != nil {
			return err
		}
	}
	return nil
}

func (u *upstream) hasArrived() bool {
	if u.stream != nil {
		return u.stream.Arrived()
	}
	return u.conn.Delivery() == stream.Delivered
}

// pauseDelivery gives the backend a moment to read. It fails if the path to the backend is dead, or if other
// requests need the delivery's memory; see stayInBacklog for held.
func (x *forwarding) pauseDelivery(pause time.Duration, held int64) error {
	if x.up.conn.Unreachable() {
		return errUndeliverable
	}
	if err := x.stayInBacklog(held); err != nil {
		return err
	}
	discardInput(x.up.conn, pause)
	return nil
}

// discardInput drops what a peer sends within a pause, since it may not read on before that is taken.
func discardInput(c *stream.Conn, pause time.Duration) {
	c.Advance(len(c.Bytes()))
	c.SetReadLimit(pause)
	if err := c.Fill(stream.BodyBuffer, nil); err != nil && !errors.Is(err, stream.ErrTimeout) && !errors.Is(err, stream.ErrStopped) {
		time.Sleep(pause) // it sends no more, but may still read
	}
}

// Estimates of what a delivery takes of Limits.Memory.
const (
	deliveryCost = budget.UsualCost // its task, its head, and the buffer for the backend's input
	transitCost  = 64 << 10         // the pipe or buffers of bytes that the backend's socket has not accepted
)

// stayInBacklog accounts for a delivery whose client has left, until leaveBacklog. held is the memory
// that it takes besides deliveryCost. The error is errNoRoom if the delivery has to give way to other requests.
func (x *forwarding) stayInBacklog(held int64) error {
	if x.backlogged == nil {
		x.backlogged = new(backlog.Delivery)
	}
	limits := &x.server.settings.Load().Limits
	unread, _ := x.conn.Unread()
	size := backlog.Size{Buffers: deliveryCost + held, Unsent: int64(unread + x.up.conn.Unacknowledged())}
	memory := backlog.Memory{
		Limit:    backlog.Size{Buffers: limits.Memory, Unsent: limits.Unsent},
		Demand:   x.server.budget.Contended(),
		Patience: limits.HeadTimeout,
	}
	if !x.server.backlog.Keep(x.backlogged, size, memory, x.server.loop.Now()) {
		return errNoRoom
	}
	return nil
}

// leaveBacklog ends the accounting for a delivery, if there is one. arrived tells whether the backend has taken it.
func (x *forwarding) leaveBacklog(arrived bool) {
	if x.backlogged != nil {
		x.server.backlog.Remove(x.backlogged, arrived, x.server.loop.Now())
		x.backlogged = nil
	}
}

// held estimates the memory of an upload that waits for its backend.
func (u *upload) held() int64 {
	held := transitCost + u.keptSize.Load()
	if st := u.x.client.stream; st != nil {
		held += int64(st.Buffered())
	}
	return held
}

// The reasons for a loss.
var (
	errNotTaken  = errors.New("the backend has not taken the data in time")
	errNoRoom    = errors.New("the backend has not taken the data, and other requests need the memory (limits.buffers, or the container's limit)")
	errNotSent   = errors.New("there was no connection to a backend in time")
	errPipelined = errors.New("a pipelined request was not sent")
	errBrokenOff = errors.New("the upload broke off after an early response")
)

// warnOfLoss logs that data has not reached the backend, and that its client will not learn of that.
func (x *forwarding) warnOfLoss(err error) {
	const lost = "cannot deliver everything that a client sent before it disconnected"
	if b := x.up.backend; b != nil {
		x.server.warn(lost, b, err)
		return
	}
	fields, name := logrus.Fields{"reason": err.Error()}, ""
	if c := x.decision.Cluster; c != nil {
		name = c.Name()
		fields["cluster"] = name
	}
	x.server.warnings.Warn(lost+" "+name, fields, lost)
}

// warnOfUnsent logs the data that a failed exchange leaves unsent after its client has disconnected.
func (x *exchange) warnOfUnsent() {
	switch {
	case x.brokeOffEarlyBody():
	case x.summary.Phase == summary.Connecting && x.policy != nil && x.hasDataToDeliver():
		x.warnOfLoss(errNotSent)
	case x.ending == noAnswer && x.hasPipelinedWrite():
		x.warnOfLoss(errPipelined)
	}
}

// brokeOffEarlyBody reports whether the client has left in the middle of a body that the proxy was collecting. It
// knows that its request is incomplete.
func (x *exchange) brokeOffEarlyBody() bool {
	fault, ok := errors.AsType[*Fault](x.early.err)
	return ok && fault.isClientGone()
}

// hasDataToDeliver reports whether a client that has disconnected has sent a write, or any byte for a tunnel.
func (x *exchange) hasDataToDeliver() bool {
	if x.summary.TCP || x.req.Form == http1.HostPort {
		return x.awaitClient(stream.Tick) == nil
	}
	return x.expectsDelivery()
}

// hasPipelinedWrite reports whether a client that has disconnected has sent a write after this request. It
// looks no further than one buffer.
func (x *exchange) hasPipelinedWrite() bool {
	if x.summary.Phase < summary.Connecting || x.client.stream != nil || !x.body.Done() || x.awaitClient(stream.Tick) != nil {
		return false
	}
	for head := range bytes.SplitSeq(x.conn.Bytes(), []byte("\r\n\r\n")) {
		head = bytes.TrimLeft(head, "\r\n")
		if !bytes.HasPrefix(head, []byte("GET ")) && !bytes.HasPrefix(head, []byte("HEAD ")) {
			isRequest, certain := http1.BeginsRequest(head)
			return isRequest && certain
		}
	}
	return false
}

// warnOfCutUpload logs the end of an upload whose client has got a success, and so takes it for delivered. A gRPC
// call may end before its last message.
func (x *forwarding) warnOfCutUpload(err error) {
	if x.resp.Status < http.StatusMultipleChoices && !x.isGRPC() && x.expectsDelivery() {
		x.warnOfLoss(err)
	}
}
