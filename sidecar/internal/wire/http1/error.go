package http1

import "net/http"

// Error describes a message that breaks the grammar or a limit.
type Error struct {
	// Status is the response status for a request with this fault. It has no meaning for a
	// fault in a response: a gateway always responds with 502.
	Status int
	// Reason explains the fault to the sender of the message.
	Reason string
	// Protocol names the protocol that the message seems to use, if it is not HTTP/1.
	Protocol string
}

func (e *Error) Error() string { return e.Reason }

func bad(reason string) *Error { return fault(http.StatusBadRequest, reason) }

func fault(status int, reason string) *Error { return &Error{Status: status, Reason: reason} }

// Faults of a head.
var (
	ErrBareLF        = bad("a line ends with LF instead of CRLF (RFC 9112, 2.2)")
	ErrBareCR        = bad("a CR is not followed by LF (RFC 9112, 2.2)")
	ErrNotHTTP       = bad("this is not an HTTP/1 message")
	ErrRequestLine   = bad("the request line is not `method SP target SP HTTP/1.x` (RFC 9112, 3)")
	ErrMethod        = bad("the method is not a token (RFC 9110, 9.1)")
	ErrTarget        = bad("the request target has a control character, which must be percent-encoded (RFC 3986)")
	ErrTargetForm    = bad("the request target is neither a path nor an http:// URL (RFC 9112, 3.2)")
	ErrAuthority     = bad("the target's authority is not host[:port] (RFC 9110, 4.2)")
	ErrVersion       = fault(http.StatusHTTPVersionNotSupported, "only HTTP/1.0 and HTTP/1.1 are supported")
	ErrConnect       = fault(http.StatusMethodNotAllowed, "CONNECT is not supported here: only the listener of the key outbound opens tunnels, over HTTP/1")
	ErrConnectTarget = fault(http.StatusBadRequest, "the target of CONNECT must be host:port (RFC 9112, 3.2.3)")
	ErrConnectBody   = fault(http.StatusBadRequest, "a CONNECT request cannot have a body (RFC 9110, 9.3.6)")
	ErrTrace         = fault(http.StatusMethodNotAllowed, "TRACE is not supported")
	ErrTargetTooLong = fault(http.StatusRequestURITooLong, "the request line is too long (RFC 9112, 3)")
	ErrHeadTooLarge  = fault(http.StatusRequestHeaderFieldsTooLarge, "the head is too large")
	ErrTooMany       = fault(http.StatusRequestHeaderFieldsTooLarge, "the head has too many fields")
	ErrConnection    = fault(http.StatusRequestHeaderFieldsTooLarge, "the Connection fields are too long: the limit is 1 KiB in a request, and 16 KiB in a response (RFC 9110, 7.6.1)")
	ErrFold          = bad("a field line begins with whitespace: line folding is obsolete (RFC 9112, 5.2)")
	ErrFieldName     = bad("a field name is not a token directly followed by a colon (RFC 9112, 5.1)")
	ErrFieldValue    = bad("a field value has a control character (RFC 9110, 5.5)")
	ErrHost          = bad("the Host field is not host[:port] (RFC 9112, 3.2)")
	ErrHostCount     = bad("HTTP/1.1 requires exactly one Host field (RFC 9112, 3.2)")
	ErrStatusLine    = bad("the status line is not `HTTP/1.x SP code SP reason` (RFC 9112, 4)")
	ErrStatusCode    = bad("the status code is not between 100 and 599 (RFC 9110, 15)")
)

// Faults of the framing of a message.
var (
	ErrLength         = bad("Content-Length is not one decimal number (RFC 9112, 6.3)")
	ErrLengthDiffer   = bad("two Content-Length fields differ (RFC 9112, 6.3)")
	ErrLengthAndTE    = bad("Content-Length together with Transfer-Encoding (RFC 9112, 6.1)")
	ErrTE             = fault(http.StatusNotImplemented, "the only supported transfer coding is `chunked`, once (RFC 9112, 6.1)")
	ErrTEVersion      = bad("Transfer-Encoding in HTTP/1.0 (RFC 9112, 6.1)")
	ErrExpect         = fault(http.StatusExpectationFailed, "the only supported expectation is 100-continue (RFC 9110, 10.1.1)")
	ErrChunkSize      = bad("a chunk size is not hexadecimal or is too large (RFC 9112, 7.1)")
	ErrChunkLine      = bad("a chunk size is not a plain hexadecimal number, or a line of the chunked body ends with LF instead of CRLF (RFC 9112, 7.1)")
	ErrChunkExtension = bad("a chunk extension is malformed or too long: the limit is 256 bytes, and 16 KiB in total or in a response (RFC 9112, 7.1.1)")
	ErrChunkEnd       = bad("a chunk's data does not end with CRLF (RFC 9112, 7.1)")
	ErrTrailerTooLong = bad("the trailer section is too long: the limit is 16 KiB and 64 fields in a request, limits.response_head in a response")
)
