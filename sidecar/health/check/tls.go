package check

import (
	"context"
	"crypto/tls"
	"net"

	"outrider/sidecar/netaddr"
)

// TLS checks that a complete TLS handshake succeeds and that Config accepts the
// certificate. A nil Config trusts the system's authorities; without a server name in
// it, the certificate must be valid for the address.
type TLS struct {
	Config  *tls.Config
	Preface string // sent before the handshake, as on all connections to the backend
	Dialer  Dialer
}

// Check makes one connection and completes one handshake.
func (c TLS) Check(ctx context.Context, addr netaddr.Addr) error {
	return withConnection(ctx, c.Dialer, addr, c.Preface, func(conn net.Conn) error {
		encrypted, err := handshake(ctx, conn, c.Config, addr)
		if err != nil {
			return err
		}
		_ = encrypted.Close() // sends close_notify; the handshake already decided
		return nil
	})
}
