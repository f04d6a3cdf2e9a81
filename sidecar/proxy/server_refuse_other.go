//go:build !linux || portable

package proxy

import "net"

// refuseNew reports false: on this system, a socket refuses connections only once it is closed.
func refuseNew(net.Listener) bool { return false }
