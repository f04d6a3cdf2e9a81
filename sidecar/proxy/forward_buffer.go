package proxy

import (
	"fmt"

	"outrider/sidecar/internal/memory/budget"
	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/stream"
	"outrider/sidecar/proxy/internal/replay"
)

// bufferBody reads the request body before it occupies a backend, and gives a chunked one a length.
func (x *forwarding) bufferBody() error {
	framing := x.req.Body()
	switch {
	case framing.Kind != http1.Chunked && x.body.Done():
	case x.settings.Limits.Disk > 0, x.traits.needsWholeBody:
		x.returnDeposit()
		x.early.err = x.bufferWithDisk()
	case framing.Kind == http1.Chunked:
		x.returnDeposit()
		x.early.err = x.bufferChunks()
	case framing.Length <= x.MaxBody():
		x.returnDeposit()
		x.early.err = x.bufferDeclared(framing.Length)
	}
	return x.early.err
}

// bufferChunks reads a whole chunked body, and drops its framing and its trailers.
func (x *forwarding) bufferChunks() error {
	if !x.takeBackBody() {
		return noMemoryForBody()
	}
	body, whole, err := x.wholeBody()
	if x.early.neverFits {
		return bodyTooLarge(x.server.budget.Bodies.Size(), "a quarter of limits.buffers")
	}
	if err != nil {
		return err
	}
	if !whole || int64(len(body)) > x.MaxBody() {
		fault := bodyTooLarge(x.MaxBody(), "script.body")
		fault.Detail += fmt.Sprintf(", so cluster %s cannot buffer it; send Content-Length, or raise that limit", x.decision.Cluster.Name())
		return fault
	}
	x.req.SetLength(int64(len(body)))
	x.early.end = nil
	return nil
}

// bufferDeclared reads a body of this length as far as the memory limit allows. The rest can stream.
func (x *forwarding) bufferDeclared(length int64) error {
	hasRoom := func(part []byte) bool {
		size := min(int64(len(part))+stream.LargeBuffer, length)
		return x.growEarly(size, size)
	}
	if !x.takeBackBody() || !hasRoom(x.early.content) {
		return nil
	}
	return x.readEarly(hasRoom)
}

// takeBackBody undoes adoptEarly for the part of the body that was read for an earlier decision. It reports
// false, and changes nothing, if that exceeds the memory limit.
func (x *forwarding) takeBackBody() bool {
	if x.replay.Len() == 0 {
		return true
	}
	if !x.keepEarly(x.sentBody()) {
		return false
	}
	x.forgetSent()
	return true
}

// forgetSent drops the request as it was sent for an earlier decision.
func (x *forwarding) forgetSent() {
	x.replay.Reset()
	x.req.ExpectContinue = x.req.ExpectContinue && !x.sentContinue
}

// framedAsReceived returns the body of x.replay with the framing that the client's head announces.
func (r *Request) framedAsReceived(body []byte) []byte {
	if _, chunked := r.req.Lookup(r.head, http1.TransferEncoding); !chunked || r.req.Body().Kind == http1.Chunked {
		return body
	}
	if len(body) > 0 {
		body = http1.AppendBody(nil, body, http1.Chunked)
	}
	return appendLastChunk(body, nil, nil, nil)
}

// wholeBody returns the request body. It returns false if the body is longer than Limits.Body; the
// rest follows when the request is forwarded.
func (x *forwarding) wholeBody() (body []byte, whole bool, err error) {
	if file := x.replay.File(); file != nil {
		if file.Size() <= x.MaxBody() {
			return nil, false, noMemoryForBody()
		}
		return nil, false, nil
	}
	if x.replay.Len() > 0 { // it was sent to another cluster
		return x.sentBody(), x.replay.Intact() && x.body.Done(), nil
	}
	most := x.settings.Limits.Body
	fits := func(part []byte) bool { return int64(len(part)) <= most }
	if !x.body.Done() && x.req.Body().Length <= most && fits(x.early.content) {
		x.early.err = x.readEarly(fits)
	}
	return x.early.content, x.body.Done(), x.early.err
}

// sentBody returns the request body in x.replay.
func (x *forwarding) sentBody() []byte {
	var framed http1.Body
	framed.Start(x.req.Body())
	var body []byte
	for rest := x.replay.Body(); !framed.Done(); {
		data, n, err := framed.Next(rest)
		if err != nil || n == 0 {
			break
		}
		body = append(body, data...)
		rest = rest[n:]
	}
	return body
}

// keepsBody reports whether the decision needs the request body after the response.
func (x *forwarding) keepsBody() bool { return x.decision.React != nil || x.decision.Mirror != nil }

// replayLimit returns how much of the request is kept: a body of Limits.Body bytes in small chunks, and a
// head, if the decision needs it or an HTTP/2 backend may refuse the stream. The latter holds for every
// large request, so those get only half of the share, and leave the rest of a low reserve to other clusters.
func (x *forwarding) replayLimit() replay.Limit {
	body := x.settings.Limits.Body
	if x.policy.Sidecars {
		body = max(body, minKeptForReplica)
	}
	l := replay.Limit{Store: &x.server.bodies, Size: body + int64(len(x.head)) + replay.Free, Share: x.server.budget.Bodies.Size()}
	switch {
	case x.keepsBody():
	case x.up.stream != nil && !x.server.budget.ReserveIsLow(): // also the start of a longer body: a refusal comes early
		l.Share, l.Routine, l.Coming = l.Share/budget.ResendDivisor, true, x.body.Left()
	default:
		l.Size = replay.Free
	}
	return l
}

// savesBody reports whether the rest of the request body is kept, however long a retry may be,
// because another decision or a copy may follow.
func (x *forwarding) savesBody() bool {
	return x.keepsBody() && x.replay.Intact() && int64(x.replay.Len())+x.body.Left() <= x.replayLimit().Size
}

// longestKept returns the length of the longest body that can be sent again over HTTP/2.
func (x *forwarding) longestKept() int64 { return max(x.settings.Limits.Body, replay.Free) }

// hasWholeRequest reports whether x.replay has everything that the client has sent so far. It may be
// called while the upload runs.
func (x *forwarding) hasWholeRequest() bool {
	if x.upload.running {
		return !x.upload.forgotten.Load()
	}
	return x.replay.Intact() && x.early.err == nil
}

// canSendAgain is hasWholeRequest, and ends the upload unless the body is already too long.
func (x *forwarding) canSendAgain() bool {
	if x.hasWholeRequest() {
		x.upload.stop()
	}
	return x.hasWholeRequest()
}

// forgetBody gives the memory of the request body back once the response has begun, unless the
// decision needs it: the response may last for hours.
func (x *forwarding) forgetBody() {
	switch {
	case x.keepsBody():
	case x.upload.running:
		x.upload.needless.Store(true)
	default:
		x.replay.Release()
	}
}
