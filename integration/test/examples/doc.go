// Package examples runs the scripts in scripts/examples in the real program, between real clients and
// servers. The tests run in a network namespace that has only loopback. It is a separate module, to keep
// their dependencies out of the program's.
package examples
