// Package wire contains the fault suite of the proxy engine: its tests drive the real
// binary as a child process, and measure it from outside.
package wire
