//go:build !portable

package stream

import (
	"errors"

	"golang.org/x/sys/unix"
)

// WriteFile writes up to length bytes of a file from offset, inside the kernel (sendfile(2)), and
// returns how many. Its error is that of a wait for the peer. Without one, the caller copies what
// remains: all of it if the connection is encrypted or not in the poller. If sendfile has failed,
// that copy shows whether the file or the connection is broken.
func (c *Conn) WriteFile(fd int, offset, length int64) (written int64, err error) {
	t, inPoller := c.transport.(*polled)
	if !inPoller || t.secure != nil {
		return 0, nil
	}
	c.expectOutput(length)
	t.cork(1)
	defer t.cork(0)
	for by := int64(0); written < length; {
		if t.halted() {
			return written, ErrStopped
		}
		// This call may wait for the disk, so it must not be a raw one.
		n, err := unix.Sendfile(t.fd, fd, &offset, int(min(length-written, maxSplice)))
		switch {
		case n > 0:
			written, by = written+int64(n), 0
			c.loop.governor.NoteWork()
			c.countOutput(n)
		case !errors.Is(err, unix.EAGAIN):
			return written, nil
		case t.flags.And(^writable)&writable == 0: // or the edge may have come since the call
			if by == 0 {
				by = t.deadline(t.writeLimit)
			}
			if err := t.awaitWritable(by, nil); err != nil {
				return written, err
			}
		}
	}
	return written, nil
}

// cork makes TCP send only full packets while it is 1. It fails harmlessly on a Unix socket.
func (t *polled) cork(on int) { _ = unix.SetsockoptInt(t.fd, unix.IPPROTO_TCP, unix.TCP_CORK, on) }
