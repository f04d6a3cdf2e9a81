// Package http1 parses and writes HTTP/1.x messages (RFC 9110, RFC 9112): it parses heads
// in place, decodes and frames bodies, and appends heads to buffers. It knows no sockets
// and no clusters.
//
// A parsed head refers to its buffer by offsets ([Span]), so the buffer may grow and move
// between calls, and parsing allocates nothing. Where the RFCs let a recipient choose
// between repairing and refusing a message, this package refuses: request smuggling
// exploits parsers that repair in different ways.
package http1
