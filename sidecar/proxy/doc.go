// Package proxy carries requests from clients to backends: read, route, admit,
// forward, answer, report. Start reading at exchange.run; the files are named by
// these steps. The state of an exchange has layers in the same order:
// Request, routed, forwarding, exchange.
//
// One task carries out an exchange from the first byte to the last, in straight-line
// code on top of [stream.Conn]; [http1] parses and writes the messages. Work that runs
// beside it, or outlasts it, has tasks of its own. Examples are the upload of a request
// body that is longer than what arrived with its head (forward_upload.go), the copy for a mirror
// (answer_mirror.go), and an attempt to connect that its request has abandoned (forward_connect.go).
// README.md describes how connections work and which part owns which buffer.
//
// Every error becomes a [Fault]. One function, exchange.fail, decides whether the
// client gets an error response, a reset that shows the truncation, or nothing.
package proxy
