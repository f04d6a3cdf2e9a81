package proxy

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"outrider/sidecar/internal/wire/http1"
	"outrider/sidecar/internal/wire/http2"
)

// gRPC status codes (https://grpc.github.io/grpc/core/md_doc_statuscodes.html).
const (
	grpcCancelled         = 1
	grpcUnknown           = 2
	grpcDeadlineExceeded  = 4
	grpcPermissionDenied  = 7
	grpcResourceExhausted = 8
	grpcUnimplemented     = 12
	grpcInternal          = 13
	grpcUnavailable       = 14
	grpcUnauthenticated   = 16
)

// grpcStatus maps the HTTP status to a gRPC code. It follows
// https://github.com/grpc/grpc/blob/master/doc/http-grpc-status-mapping.md, except
// where we know more than a client could: whether the call's own time is over, and what we do
// not implement.
func (f *Fault) grpcStatus() int {
	if f.DeadlineExceeded {
		return grpcDeadlineExceeded
	}
	if code := http2.ResetCode(f.Err); code != "" && f.Status == http.StatusBadGateway {
		return grpcStatusOfReset(code)
	}
	if f.Status == http.StatusRequestEntityTooLarge && f.Type == "http_request_error" {
		return grpcResourceExhausted
	}
	switch f.Status {
	case http.StatusBadRequest, http.StatusInternalServerError, http.StatusLoopDetected:
		return grpcInternal
	case http.StatusUnauthorized:
		return grpcUnauthenticated
	case http.StatusForbidden:
		return grpcPermissionDenied
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return grpcUnimplemented
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return grpcUnavailable
	}
	return grpcUnknown
}

// grpcStatusOfReset returns the status that a client would derive from the backend's RST_STREAM
// (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md, "Errors").
func grpcStatusOfReset(code string) int {
	switch code {
	case "REFUSED_STREAM":
		return grpcUnavailable
	case "CANCEL":
		return grpcCancelled
	case "ENHANCE_YOUR_CALM":
		return grpcResourceExhausted
	case "INADEQUATE_SECURITY":
		return grpcPermissionDenied
	}
	return grpcInternal
}

// appendGRPCFault appends an error response for a gRPC client as a trailers-only
// response, since gRPC clients ignore the body.
func (s *Server) appendGRPCFault(dst []byte, f *Fault, x *forwarding, stays bool) []byte {
	dst = x.appendStatusLine(dst, http.StatusOK, reasonPhrase(http.StatusOK))
	start := len(dst)
	dst = append(dst, "Content-Type: application/grpc\r\n"...)
	dst = s.appendDate(dst)
	dst = f.appendGRPCStatus(dst)
	dst = append(dst, "Proxy-Status: "+x.settings.publicName()+"; error="+f.Type+"; details="...)
	dst = append(appendQuoted(dst, f.Detail), "\r\n"...)
	dst = appendFaultFields(dst, x.withID(f.appFailure()), x.decision.ResponseHeaders)
	dst = x.editFaultFields(dst, start, http.StatusOK)
	dst = x.appendDebugHeaders(dst, start, http.StatusOK)
	dst = http1.AppendFraming(dst, http1.Framing{Kind: http1.None, Declared: true})
	return append(x.appendConnection(dst, stays), "\r\n"...)
}

// maxGRPCMessage limits the text of a response that becomes the message of a gRPC status. A longer
// one is a page for browsers.
const maxGRPCMessage = 1 << 10

// forGRPC returns the response as a gRPC status, unless it is one: gRPC clients have no use for
// another HTTP status and its text.
func (r *Respond) forGRPC() *Respond {
	if r.Status == http.StatusOK || r.Status < 200 || r.Status > 599 {
		return r
	}
	message := strings.TrimSpace(r.Body)
	if message == "" || len(message) > maxGRPCMessage {
		message = http.StatusText(r.Status)
	}
	code := (&Fault{Status: r.Status, DeadlineExceeded: r.Status == http.StatusRequestTimeout}).grpcStatus()
	status := &Respond{Status: http.StatusOK, Header: [][2]string{
		{"Content-Type", "application/grpc"},
		{"Grpc-Status", strconv.Itoa(code)},
		{"Grpc-Message", string(appendPercent(nil, message))},
	}}
	for _, f := range r.Header {
		if !strings.EqualFold(f[0], "Content-Type") {
			status.Header = append(status.Header, f)
		}
	}
	return status
}

// grpcStatus returns the gRPC status among the fields, or an empty text.
func (r *Respond) grpcStatus() string {
	for _, f := range r.Header {
		if strings.EqualFold(f[0], "Grpc-Status") {
			return grpcCode(f[1])
		}
	}
	return ""
}

// appendGRPCStatus appends the fields that tell a gRPC client about the fault.
func (f *Fault) appendGRPCStatus(dst []byte) []byte {
	dst = strconv.AppendInt(append(dst, "Grpc-Status: "...), int64(f.grpcStatus()), 10)
	dst = append(dst, "\r\nGrpc-Message: outrider: "...)
	return append(appendPercent(dst, f.Detail), "\r\n"...)
}

// grpcCode returns the value of a grpc-status field, or an empty text if it is no number.
func grpcCode(value string) string {
	n, err := strconv.ParseUint(value, 10, 8)
	if err != nil {
		return ""
	}
	return strconv.Itoa(int(n)) // allocates nothing below 100
}

// endGRPC ends the response to a gRPC call that has begun. Without a status, the client would take
// the reset of the stream for INTERNAL, and not call again after the restart of a backend. A message
// that is cut remains an error for it.
func (x *exchange) endGRPC(f *Fault) {
	if x.respFrame.Kind != http1.Chunked || !x.isGRPC() {
		return
	}
	x.out = append(f.appendGRPCStatus(append(x.out, "0\r\n"...)), "\r\n"...)
	x.noteOwnStatus(strconv.Itoa(f.grpcStatus()), f.Status)
	_ = x.flush() // the stream ends anyway
}

// appendPercent appends the value of a grpc-message field: printable ASCII except '%'
// unchanged, all other bytes percent-encoded.
func appendPercent(dst []byte, s string) []byte {
	const digits = "0123456789ABCDEF"
	for i := range len(s) {
		if c := s[i]; c >= ' ' && c <= '~' && c != '%' {
			dst = append(dst, c)
		} else {
			dst = append(dst, '%', digits[c>>4], digits[c&15])
		}
	}
	return dst
}

func grpcOverHTTP1(name string) *Fault {
	return &Fault{
		Status: http.StatusNotImplemented, Type: "proxy_configuration_error",
		Detail: fmt.Sprintf("cluster %s speaks HTTP/1.1 to its backends, and gRPC needs HTTP/2: set `protocol: h2c`, or `h2` with tls", name),
	}
}
