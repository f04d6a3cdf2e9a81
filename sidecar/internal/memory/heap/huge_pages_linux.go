package heap

import "golang.org/x/sys/unix"

// disableHugePages turns transparent huge pages off for this process, and for those that it starts.
func disableHugePages() { _ = unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0) }
