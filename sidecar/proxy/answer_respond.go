package proxy

import (
	"fmt"
	"net/http"
	"strings"

	"outrider/sidecar/internal/report/summary"
	"outrider/sidecar/internal/wire/http1"
)

// respond sends a response that the router generated.
func (x *exchange) respond(r *Respond) error {
	if x.seemsToOpenWebSocket(r.Status) {
		return notUpgraded(r.Status)
	}
	refused := r.Cause
	if refused != nil && refused.Status == 0 { // the client is gone
		return refused
	}
	persistent := x.discardBody() && x.canKeepAlive()
	if x.isGRPC() {
		httpStatus := r.Status
		r = r.forGRPC()
		x.noteOwnStatus(r.grpcStatus(), httpStatus)
	}
	head, err := x.appendRespond(x.out[:0], r, persistent)
	if err != nil {
		return &Fault{
			Status: http.StatusInternalServerError, Type: "proxy_configuration_error",
			Detail: "the routing script returned a response that cannot be sent", Err: err,
		}
	}
	x.out = head
	if refused != nil {
		x.noteFault(refused)
	} else {
		x.reach(summary.Answering)
	}
	x.summary.Status, x.responseStarted = r.Status, true
	if !persistent {
		x.ending = lingeringClose
	}
	if x.shapes() && http1.BodyAllowed(r.Status, false) && !x.req.IsHead {
		return x.respondShaped(len(r.Body))
	}
	return x.flush()
}

func (x *forwarding) appendRespond(dst []byte, r *Respond, persistent bool) ([]byte, error) {
	if r.Status < 200 || r.Status > 599 {
		return dst, fmt.Errorf("status %d is not a final status (200-599)", r.Status)
	}
	dst = x.appendStatusLine(dst, r.Status, reasonPhrase(r.Status))
	start := len(dst)
	for _, f := range r.Header {
		if http1.HopByHop(f[0]) {
			return dst, fmt.Errorf("field %s is connection-specific and cannot be set on a response", f[0])
		}
		var err error
		if dst, err = http1.AppendField(dst, f[0], f[1]); err != nil {
			return dst, err
		}
	}
	if !hasField(r.Header, "Date") {
		dst = x.server.appendDate(dst)
	}
	dst = x.appendAnsweredHere(dst)
	dst = x.appendDebugHeaders(dst, start, r.Status)
	bodyAllowed := http1.BodyAllowed(r.Status, false)
	if bodyAllowed && r.Trailer != nil && x.req.Minor > 0 {
		dst = http1.AppendFraming(dst, http1.Framing{Kind: http1.Chunked})
		dst = append(x.appendConnection(dst, persistent), "\r\n"...)
		if x.req.IsHead {
			return dst, nil
		}
		return appendWithTrailer(dst, r)
	}
	if bodyAllowed {
		dst = http1.AppendFraming(dst, http1.Framing{Kind: http1.Length, Length: int64(len(r.Body))})
	}
	dst = append(x.appendConnection(dst, persistent), "\r\n"...)
	if bodyAllowed && !x.req.IsHead {
		dst = append(dst, r.Body...)
	}
	return dst, nil
}

// appendAnsweredHere appends the Proxy-Status of a response for which no backend was asked.
func (r *Request) appendAnsweredHere(dst []byte) []byte {
	return append(dst, "Proxy-Status: "+r.settings.publicName()+"; details=\"answered here, without a backend\"\r\n"...)
}

// appendWithTrailer appends the body and the trailer section of a response.
func appendWithTrailer(dst []byte, r *Respond) ([]byte, error) {
	if len(r.Body) > 0 {
		dst = fmt.Appendf(dst, "%x\r\n%s\r\n", len(r.Body), r.Body)
	}
	dst = append(dst, "0\r\n"...)
	for _, f := range r.Trailer {
		var err error
		if dst, err = http1.AppendField(dst, f[0], f[1]); err != nil {
			return dst, err
		}
	}
	return append(dst, "\r\n"...), nil
}

func hasField(header [][2]string, name string) bool {
	for _, f := range header {
		if strings.EqualFold(f[0], name) {
			return true
		}
	}
	return false
}

func reasonPhrase(status int) []byte { return []byte(http.StatusText(status)) }
