//go:build !linux || portable

package stream

import "net"

// KnowsDelivery tells whether this system reports what a peer has acknowledged.
const KnowsDelivery = false

// DeliveryOf returns Delivered: only Linux knows more.
func DeliveryOf(net.Conn) Delivery { return Delivered }

func socketDelivery(net.Conn) Delivery { return Delivered }
