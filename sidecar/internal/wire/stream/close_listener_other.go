//go:build !linux || portable

package stream

import "net"

// acceptPendingNet does nothing: this system has no way to save the connections in the
// accept queue.
func acceptPendingNet(net.Listener) []net.Conn { return nil }
