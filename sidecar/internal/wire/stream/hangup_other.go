//go:build unix && !linux

package stream

import "golang.org/x/sys/unix"

// pollHangUp is the event of poll(2) that comes closest to the peer's FIN.
const pollHangUp = unix.POLLHUP

// ioctlUnread is FIONREAD of macOS and the BSDs.
const ioctlUnread = 0x4004667f
