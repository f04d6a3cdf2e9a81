package proxy

import (
	"net/netip"
	"testing"
)

// A gateway can call a replica from the very port that the sidecar in front uses to call the gateway. If the marks of
// the two connections were equal, a relayed error would count as proof, and a POST would be sent twice.
func TestTheMarkOfAHandBackDependsOnBothEndsOfTheConnection(t *testing.T) {
	client, server, other := netip.MustParseAddrPort("10.0.0.1:40000"), netip.MustParseAddrPort("10.0.0.2:80"), netip.MustParseAddrPort("10.0.0.3:80")
	if mark := connectionMark(client, server); mark == connectionMark(client, other) || mark == connectionMark(other, server) {
		t.Errorf("another connection has the mark %s too", mark)
	}
}
