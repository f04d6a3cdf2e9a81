// Package acme tests tls.acme against pebble, the test authority of Let's Encrypt. The tests run in a network
// namespace that has only loopback, so they cannot reach a real authority. It is a separate module, to keep
// pebble out of the program's dependencies.
package acme
