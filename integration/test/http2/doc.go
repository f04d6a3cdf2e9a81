// Package http2 tests the real program with h2spec, the conformance suite of HTTP/2, and with the
// interoperability cases of grpc-go. It is a separate module, so that builds of the program do not need their dependencies.
package http2
