package proxy

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"

	"outrider/sidecar/cluster"
	"outrider/sidecar/internal/wire/http1"
)

// forwardedUpgrade returns the protocols that the client offers and the backend may switch to;
// nil if there are none. Upgrades of requests with a body, and to h2c, need Policy.AnyUpgrade.
func (x *routed) forwardedUpgrade() []byte {
	if x.req.Minor == 0 || x.policy.Protocol == cluster.HTTP2 { // HTTP/2 has no Upgrade
		return nil
	}
	offered := x.offeredUpgrades()
	if x.ignoresUpgrade(offered) {
		return nil
	}
	if x.policy.AnyUpgrade {
		return offered
	}
	if x.req.Body().Kind != http1.None || offers(offered, "h2c") {
		return nil
	}
	return offered
}

// offers reports whether a protocol in a list begins with a prefix, which is in lower case.
func offers(list []byte, prefix string) bool {
	for token := range http1.Tokens(list) {
		if bytes.HasPrefix(bytes.ToLower(token), []byte(prefix)) {
			return true
		}
	}
	return false
}

// offeredUpgrades returns the protocols of all Upgrade fields as one list. It allocates
// only if there are several fields.
func (r *Request) offeredUpgrades() (list []byte) {
	for _, f := range r.req.Fields {
		switch {
		case f.ID != http1.Upgrade:
		case list == nil:
			list = f.Value.Of(r.head)
		default:
			list = append(append(slices.Clip(list), ", "...), f.Value.Of(r.head)...)
		}
	}
	return list
}

// http2Settings returns the field that belongs to an upgrade to h2c (RFC 7540, 3.2.1); nil if the
// request has none or its upgrade is not forwarded.
func (x *routed) http2Settings() []byte {
	if !x.policy.AnyUpgrade {
		return nil
	}
	settings, _ := x.req.Lookup(x.head, http1.HTTP2Settings)
	return settings
}

// checkUpgrade checks that a 101 response switches to a protocol that the client offered. The new
// protocol begins after the request body, so checkUpgrade waits for the end of a running upload.
func (x *forwarding) checkUpgrade() error {
	if !x.switchesToOffered() {
		return errUnrequestedUpgrade
	}
	x.finishUpload()
	switch {
	case x.upload.fault != nil:
		return x.upload.fault
	case !x.requestSent:
		return errEarlyUpgrade
	}
	return nil
}

// seemsToOpenWebSocket reports whether an ordinary response with this status would tell the client that its WebSocket
// is open. Over HTTP/2, any 2xx does (RFC 8441, 5).
func (r *Request) seemsToOpenWebSocket(status int) bool {
	return r.req.Upgrade && r.client.stream != nil && status/100 == 2
}

func notUpgraded(status int) *Fault {
	return &Fault{
		Status: http.StatusBadGateway, Type: "http_upgrade_failed",
		Detail: fmt.Sprintf("the response to a WebSocket handshake has status %d instead of 101", status),
	}
}

// switchesToOffered reports whether the client offered the protocol of a 101 response, and keeps
// only that one in x.upgrade.
func (x *forwarding) switchesToOffered() bool {
	chosen, _ := x.resp.Lookup(x.responseHead(), http1.Upgrade)
	for offered := range http1.Tokens(x.upgrade) {
		if x.resp.Upgrade && x.resp.Minor > 0 && http1.EqualFold(offered, string(chosen)) {
			x.upgrade = offered
			return true
		}
	}
	return false
}
