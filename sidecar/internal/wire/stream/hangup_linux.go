package stream

import "golang.org/x/sys/unix"

// pollHangUp is the event of poll(2) for the peer's FIN.
const pollHangUp = unix.POLLRDHUP

// ioctlUnread is FIONREAD.
const ioctlUnread = unix.SIOCINQ
