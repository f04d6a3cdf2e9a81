//go:build !linux

package admintoken

import "net"

// processTokenFiles returns nil: only Linux shows the environment of other processes.
func processTokenFiles(string) []string { return nil }

// IsOnlyLocalListener reports whether an address leads to 127.0.0.1. A token is published for a port, and only Linux
// shows which listeners have that port, so no other address counts here.
func IsOnlyLocalListener(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && (host == "" || host == "127.0.0.1" || net.ParseIP(host).IsUnspecified())
}
