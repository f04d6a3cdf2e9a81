// Package backends runs the real program with real servers as its backends.
package backends
