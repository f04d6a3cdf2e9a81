//go:build !linux || portable

package stream

import "net"

// DeliveryOf returns Delivered: only Linux knows more.
func DeliveryOf(net.Conn) Delivery { return Delivered }
