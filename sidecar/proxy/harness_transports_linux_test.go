//go:build !portable

package proxy_test

var cleartextTransports = []string{"poller", "net"}
