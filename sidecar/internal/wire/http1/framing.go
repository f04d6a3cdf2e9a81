package http1

// Kind tells how the end of a body is determined (RFC 9112, 6).
type Kind uint8

// The ways to determine the end of a body.
const (
	None       Kind = iota // no body
	Length                 // by its length in bytes
	Chunked                // by the last chunk
	UntilClose             // by the end of the connection; responses only
)

// Framing describes how a body is framed.
type Framing struct {
	Kind   Kind
	Length int64 // in bytes, for Kind Length
	// Declared is true if a message without a body has a Content-Length field. Length is
	// its value, which need not be 0 in responses to HEAD and with status 304.
	Declared bool
}
