//go:build !linux || portable

package proxy_test

var cleartextTransports = []string{"net"}
