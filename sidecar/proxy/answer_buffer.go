package proxy

import (
	"errors"
	"net/http"

	"outrider/sidecar/internal/wire/http1"
)

// queuesResponse reports whether the backend may run ahead of a slow client. Streams that may never end do not.
func (x *exchange) queuesResponse() bool {
	if !x.policy.BufferResponses || x.up.backend == nil || x.client.inMemory || x.shapes() || x.isGRPC() || x.isEventStream() {
		return false
	}
	value, _ := x.responseField("x-accel-buffering")
	return !http1.EqualFold(value, "no") && x.settings.Limits.space().Size > 0
}

// queueFilter tells x.queue how the response ends. The bytes themselves reach the queue after the last filter,
// in exchange.write, because the task of the exchange runs the whole chain.
type queueFilter struct {
	bodyFilter
	x *exchange
}

func (x *exchange) newQueueFilter() bodyFilter {
	f := &queueFilter{x.filters, x}
	x.queue = x.server.disk.NewQueue(x.settings.Limits.space(), x.server.loop.Buffers(), f)
	return f
}

func (f *queueFilter) end() error {
	f.x.queue.ExpectEnd()
	return f.bodyFilter.end()
}

// abort lets a client that is still there have what has arrived.
func (f *queueFilter) abort(why error) {
	f.bodyFilter.abort(why)
	x := f.x
	if fault, ok := errors.AsType[*Fault](why); !ok || !fault.isClientGone() {
		x.dropUpstream()
	} else if x.queue.Sending() {
		x.conn.Stop()
		defer x.conn.Continue()
	}
	_ = x.drainQueue() // the response has failed already
}

// Send implements spool.Receiver.
func (f *queueFilter) Send(p []byte) error { return f.x.Request.write(p) }

// SendNow implements spool.Receiver.
func (f *queueFilter) SendNow(p []byte) (int, error) {
	n, err := f.x.conn.WriteNow(p)
	if err != nil {
		return 0, clientGone(err)
	}
	f.x.summary.Sent += int64(n)
	return n, nil
}

// NoRoom implements spool.Receiver.
func (f *queueFilter) NoRoom(reason error) {
	f.x.warnOfDisk("cannot buffer more of a response, so a slow client holds up its backend", reason)
}

// write sends bytes of the response. While an upload runs, it does not queue them, because the upload's end stops
// all waits on the client's connection.
func (x *exchange) write(p []byte) error {
	if x.queue == nil || x.upload.running {
		return x.Request.write(p)
	}
	return x.queueFault(x.queue.Write(p))
}

// drainQueue waits until the client has the whole response.
func (x *exchange) drainQueue() error {
	q := x.queue
	if q == nil {
		return nil
	}
	if x.queue = nil; q.Sending() {
		x.out = nil
	}
	return x.queueFault(q.Close())
}

// queueFault returns the fault for an error of the queue; nil if err is nil.
func (x *exchange) queueFault(err error) error {
	if _, ok := errors.AsType[*Fault](err); ok || err == nil {
		return err
	}
	const message = "cannot read a buffered response"
	return &Fault{Status: http.StatusServiceUnavailable, Type: "proxy_internal_error", Detail: message + ": " + x.warnOfDisk(message, err), Err: err}
}
