//go:build !linux || portable

package stream

func (*Conn) keepAlivePolled(int) {}
