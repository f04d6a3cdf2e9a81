package proxy

import (
	"errors"
	"net/http"
	"syscall"
	"time"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/http2"
	"outrider/sidecar/internal/wire/stream"
)

// awaitHead reads the final response head and forwards interim ones. received is the
// number of response bytes before a failure; any value above 0 means that the response had
// begun. A 100 Continue only asks for the body, and is no part of it.
func (x *forwarding) awaitHead() (received int, err error) {
	x.returnDeposit()
	up := x.up.conn
	x.resp.ToHead = x.req.IsHead
	for interim := 0; ; {
		limits := &x.settings.Limits
		done, err := x.resp.Parse(up.Bytes(), responseLimits(limits, x.policy))
		if err != nil {
			return 1, withLimit(err, limits.responseHead(), "limits.response_")
		}
		if !done {
			if err := x.readMore(); err != nil {
				return received + len(up.Bytes()), err
			}
			continue
		}
		if x.resp.Deviations != 0 {
			x.noteDeviations(x.resp.Deviations)
		}
		if x.resp.Status == http.StatusSwitchingProtocols || !x.resp.Interim() {
			if x.resp.Status == http.StatusSwitchingProtocols {
				return x.resp.Size, x.checkUpgrade()
			}
			return x.resp.Size, nil
		}
		if interim++; interim > maxInterim {
			return 1, errTooManyInterim
		}
		if err := x.forwardInterim(); err != nil {
			return 1, err
		}
		if x.resp.Status != http.StatusContinue {
			received += x.resp.Size
		}
		up.Advance(x.resp.Size)
		x.resp.Reset()
	}
}

// readMore waits for more of the response head, and for the loss of the client.
func (x *forwarding) readMore() error {
	err := stream.ErrTimeout
	if limit := x.headLimit(); limit > 0 && !x.timedOut() {
		err = x.fillHead(limit)
	}
	switch {
	case err == stream.ErrTimeout && x.timedOut(): //nolint:errorlint // never wrapped
		return err
	case err == stream.ErrLost && x.waitingClient().Cancelled(): //nolint:errorlint // never wrapped
		return clientGone(err)
	case x.noteClientEnd(err):
		return nil
	case err == stream.ErrStopped: //nolint:errorlint // never wrapped
		x.up.headWait = headWait{} // the request has ended now
		return x.upload.finished()
	case err == stream.ErrTimeout && x.uploading(): //nolint:errorlint // never wrapped
		return x.upload.checkClient()
	case err == stream.ErrTimeout && x.halfClosed: //nolint:errorlint // never wrapped
		return clientGone(err)
	}
	return err
}

// fillHead waits at most limit for more of the response head.
func (x *forwarding) fillHead(limit time.Duration) error {
	for ; (!x.up.delivered || x.mayReportWait() || x.upload.running) && limit > deliveryInterval; limit -= deliveryInterval {
		x.up.conn.SetReadLimit(deliveryInterval)
		err := x.up.conn.Fill(stream.BodyBuffer, x.clientToWatch())
		if err != stream.ErrTimeout { //nolint:errorlint // never wrapped
			return err
		}
		if x.upload.running {
			if err := x.upload.checkClient(); err != nil {
				return err
			}
			if x.up.delivered {
				continue
			}
		}
		x.reportBackendWait()
		if x.checkDelivery() != stream.Undeliverable {
			x.up.undeliverable = 0
			continue
		}
		if x.up.undeliverable++; x.leavesDeadConnection(x.up.undeliverable) {
			return errUndeliverable
		}
	}
	x.up.conn.SetReadLimit(limit)
	return x.up.conn.Fill(stream.BodyBuffer, x.clientToWatch())
}

// headLimit returns how long the next part of the response head may take; 0 or less if the time is up.
func (x *forwarding) headLimit() time.Duration {
	limit := x.responseLimit()
	if !x.uploading() {
		limit = x.up.headWait.left(limit, x.server.loop.Now())
	}
	if x.halfClosed && !x.uploading() {
		limit = min(limit, x.halfCloseLimit())
	}
	return min(limit, x.capTimeout(limit))
}

// headWait limits the time from the end of a request to the end of the final response head.
type headWait struct {
	began, due time.Duration // These times are on the loop's clock, and are 0 before the first wait.
	extended   bool
}

// left returns the rest of limit, which begins with the first call. When that is over it grants one
// more tick to read what has arrived, since the sidecar itself may have been paused.
func (w *headWait) left(limit, now time.Duration) time.Duration {
	switch {
	case w.due == 0:
		w.began, w.due = now, now+limit
	case now >= w.due && !w.extended:
		w.due, w.extended = now+stream.Tick, true
	}
	return w.due - now
}

// elapsed returns the time since the first wait; 0 if there was none.
func (w *headWait) elapsed(now time.Duration) time.Duration {
	if w.due == 0 {
		return 0
	}
	return now - w.began
}

// halfCloseLimit returns how long a response may take to begin after the client has sent
// its FIN.
func (x *forwarding) halfCloseLimit() time.Duration {
	return min(x.settings.Limits.HalfClose, x.responseLimit())
}

// responseLimit returns the time limit for the response head. The decision's timeout extends a default, but not a
// written limit, which may be meant to start a failover. That of a copy was chosen for another cluster.
func (x *forwarding) responseLimit() time.Duration {
	limit, isDefault := x.policy.Response, x.policy.ResponseByDefault
	if x.maySendLater() {
		limit, isDefault = x.policy.StreamIdle, x.policy.StreamIdleByDefault
	}
	if isDefault && !x.isCopy() {
		return max(limit, x.decision.Timeout)
	}
	return limit
}

// maySendLater reports whether the backend may stay silent until its first message: a gRPC
// stream of events sends no response head before there is one. So the default of
// timeouts.response does not apply to gRPC calls.
func (x *routed) maySendLater() bool { return x.policy.ResponseByDefault && x.isGRPC() }

// uploading reports whether the request body is still being sent. The response timeout
// does not apply then: the upload has timeouts of its own.
func (x *forwarding) uploading() bool { return x.upload.running && !x.waitsForContinue() }

// waitsForContinue reports whether the client may be holding back its body until it gets a
// 100 Continue.
func (x *forwarding) waitsForContinue() bool {
	return x.req.ExpectContinue && !x.sentContinue && x.upload.running && !x.upload.started.Load()
}

// clientToWatch returns the client connection if its loss should end a wait for the
// backend; nil while an upload reads from it. A stream of HTTP/2 is watched even then, since its
// reset overtakes the data that the backend does not take.
func (x *forwarding) clientToWatch() *stream.Conn {
	if x.halfClosed || x.upload.running && x.client.stream == nil {
		return nil
	}
	return x.waitingClient()
}

// forwardInterim forwards a 1xx response. HTTP/1.0 clients get none, and a 100 goes only
// to clients that asked for it, once for all attempts: some send their body for each one.
func (x *forwarding) forwardInterim() error {
	if x.req.Minor == 0 || x.resp.Status == http.StatusContinue && (!x.req.ExpectContinue || x.sentContinue) {
		return nil
	}
	x.sentContinue = x.sentContinue || x.resp.Status == http.StatusContinue
	x.out = append(x.appendResponseHead(x.out[:0], http1.Framing{}), "\r\n"...)
	return x.write(x.out)
}

// responseHead returns the bytes that the parsed response head refers to: those in the
// upstream connection's buffer, or their repaired copy.
func (x *forwarding) responseHead() []byte { return x.resp.Source(x.up.conn.Bytes()) }

// responseField returns the first field of the backend's response head with this name in lower case.
func (x *forwarding) responseField(name string) (value []byte, found bool) {
	head := x.responseHead()
	for _, f := range x.resp.Fields {
		if http1.EqualFold(f.Name.Of(head), name) {
			return f.Value.Of(head), true
		}
	}
	return nil, false
}

// When a firewall or NAT has dropped the state of a connection, or the host is gone, the
// kernel sends a request again for up to 15 minutes before it reports an error. So a request
// that has no response after deliveryInterval asks the kernel whether it has arrived, and its
// connection is given up when it has not after maxUndeliverable answers in a row.
const (
	deliveryInterval = time.Second
	maxUndeliverable = 4
	// A backend that is short of memory drops the packets of an upload until it has read what it holds. A sidecar
	// with bounded socket buffers does that. This allows for TCP's eighth retransmission, after 51 s.
	maxUndeliverableUpload = 55
)

var errUndeliverable = errors.New("the backend has stopped acknowledging data on this connection")

// leavesDeadConnection reports whether a request ends after so many answers in a row that it is undeliverable.
// Only a reset of the connection withdraws it. If that would end requests that have arrived, a read
// leaves without one, and a write waits for longer, since it must not arrive after its retry.
func (x *forwarding) leavesDeadConnection(answers int) bool {
	switch {
	case answers < maxUndeliverable:
		return false
	case x.up.stream == nil:
		return answers >= maxUndeliverableUpload || !x.amidLongUpload()
	case time.Duration(answers)*deliveryInterval < http2.DeadAfter && x.up.session.HasBystanders():
		return x.onlyReads()
	}
	x.up.session.Close()
	return true
}

// amidLongUpload reports whether the backend has acknowledged a part of a body that cannot be sent again.
func (x *forwarding) amidLongUpload() bool {
	return x.upload.forgotten.Load() && x.up.conn.SinceAcknowledgment() < x.server.loop.Now()-x.upload.began+stream.Tick
}

// onlyReads reports whether it does no harm if the request arrives late, or never.
func (r *Request) onlyReads() bool { return r.req.IsGet || r.req.IsHead }

// givenUp reports whether the connection has to end with a reset. After a plain close the kernel would
// go on sending the request for minutes, and it could overwrite a newer one. A reset also tells the backend that
// no response is expected. A stream leaves this to its session.
func (u *upstream) givenUp() bool {
	return u.stream == nil && !u.completed && (!u.responded || u.conn.Delivery() != stream.Delivered)
}

// wasRead reports whether the backend had read what was sent before the attempt ended with err. A server that closes
// a connection with unread input resets it, and one that has closed it before acknowledges nothing.
func (x *forwarding) wasRead(err error) bool {
	isReset := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	return !refusedStream(err) && (!isReset || x.traits.resetsAfterReading) && x.up.conn.Unacknowledged() == 0
}

// checkDelivery asks the kernel whether the request has arrived. If it seems to be lost, the
// other connections to the backend are probably dead, too, and further requests use new ones.
func (x *forwarding) checkDelivery() stream.Delivery {
	state := x.up.conn.Delivery()
	switch state {
	case stream.Delivered, stream.Queued:
		x.up.delivered = true
	case stream.Undeliverable:
		x.up.pool.replace(x.up.generation)
	}
	return state
}
