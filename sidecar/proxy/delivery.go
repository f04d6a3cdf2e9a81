package proxy

import (
	"errors"
	"time"

	"outrider/sidecar/stream"
)

// When a firewall or NAT has dropped the state of a connection, or the host is gone, the
// kernel sends a request again for up to 15 minutes before it reports an error. So a request
// that has no response after deliveryInterval asks the kernel whether it has arrived, and its
// connection is given up when it has not after maxUndeliverable answers in a row.
const (
	deliveryInterval = time.Second
	maxUndeliverable = 4
)

var errUndeliverable = errors.New("the backend has stopped acknowledging data on this connection")

// checkDelivery asks the kernel whether the request has arrived. If it seems to be lost, the
// other connections to the backend are probably dead, too, and further requests use new ones.
func (x *forwarding) checkDelivery() stream.Delivery {
	state := x.up.conn.Delivery()
	switch state {
	case stream.Delivered, stream.Queued:
		x.up.delivered = true
	case stream.Undeliverable:
		x.up.pool.replace(x.up.generation)
	}
	return state
}
