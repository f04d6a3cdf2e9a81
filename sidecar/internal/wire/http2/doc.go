// Package http2 carries exchanges over connections of HTTP/2 (RFC 9113), those of clients and
// those to backends.
//
// A [Session] is one connection. A task of the loop reads the frames that have arrived, and then
// returns the connection to the poller: it never waits for memory, a flow-control window or a
// stream, since others may wait for what it reads. A [Stream] is one exchange, and to the proxy
// an ordinary connection that carries HTTP/1.1: received fields become the lines of a head, and
// the text that the proxy writes becomes frames. So both versions of HTTP have one parser, one
// set of rules and one retry policy.
//
// Whoever has frames to send appends them to the output of the session. One task at a time
// writes it, for all.
package http2
