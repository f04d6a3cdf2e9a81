// Package stream provides the connections of the proxy: read, write, wait, deadline. It
// knows no HTTP.
//
// A [Loop] owns the connections. It accepts and dials them, calls a [Handler] when an idle
// one becomes readable, and ends waits that last too long. Handlers are straight-line code
// that blocks. Three things end a wait: input, the deadline, or the loss of another
// connection that the wait watches (the client's, while the upstream has not responded).
//
// Deadlines are coarse, in steps of [Tick]: each connection has a field, and one goroutine of
// the loop sleeps until the earliest. Setting a deadline moves its timer only if it is earlier
// than all others.
//
// There are two transports over sockets. Those of clients, and cleartext connections to
// backends, are descriptors in the loop's own epoll instance on Linux (poll_linux.go): an
// idle one needs no goroutine, buffer or timer, a read is tried only when there is input,
// and an idle upstream connection that the backend closes leaves its pool at once. TLS
// handshakes, TLS to backends, and all connections on other systems use a [net.Conn]
// (net.go). A [Virtual] is a connection inside another one, or in memory.
//
// The loop starts a handler only when its memory budget allows that (admission.go). The internal
// package budget has the rules.
//
// The build tag portable selects the code of other systems on Linux, so that it can be tested there.
package stream
