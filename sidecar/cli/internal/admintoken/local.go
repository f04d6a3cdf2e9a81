package admintoken

import (
	"net"

	"outrider/sidecar/config"
)

// IsLocal reports whether an address belongs to this machine's loopback interface. Only such a
// listener gets a token that this machine's sidecars have published.
func IsLocal(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && config.IsLocal(host)
}
