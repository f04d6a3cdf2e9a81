// Package clients runs the HTTP/2 clients of docs/reference/protocols.md against the real program. The tests
// run in a network namespace that has only loopback, and so need root.
package clients
