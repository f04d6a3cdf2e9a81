//go:build !linux || portable

package stream

import (
	"net"
	"time"
)

// KnowsDelivery tells whether this system reports what a peer has acknowledged.
const KnowsDelivery = false

func socketDelivery(net.Conn) Delivery { return Delivered }

// SinceAcknowledgment returns 0: only Linux knows more.
func (*Conn) SinceAcknowledgment() time.Duration { return 0 }

// Unacknowledged returns 0: only Linux knows more.
func (*Conn) Unacknowledged() int { return 0 }

func (*Conn) backlog() (int64, time.Duration) { return 0, 0 }

func (*Conn) disconnect() {}

func (*Conn) askKernel(func(fd int)) {}

func acknowledge(net.Conn) {}
