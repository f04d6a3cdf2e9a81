// Package http2 tests the real program with h2spec, the conformance suite of HTTP/2. It
// is a separate module, so that builds of the program do not need its dependencies.
package http2
