//go:build !portable

package stream

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// outer is the epoll of the Go runtime. During direct waits on a single processor ours watches it, the other
// way round than usually: so they end when the runtime has events for other goroutines.
type outer struct {
	fd int // -1 if unknown
}

// findOuter looks for the epoll in which a descriptor is registered. The runtime does not tell its own,
// but the kernel lists what each contains.
func findOuter(registered int) outer {
	open, _ := os.ReadDir(fdInfo)
	for _, entry := range open {
		if fd, err := strconv.Atoi(entry.Name()); err == nil && contains(fd, registered) {
			return outer{fd}
		}
	}
	return outer{-1}
}

// fdInfo has a file for each open descriptor. For an epoll, it has a line for each registration:
//
//	tfd:        7 events: 8000201d data: ...
const fdInfo = "/proc/self/fdinfo"

// contains reports whether a descriptor is registered in an epoll.
func contains(epoll, fd int) bool {
	info, err := os.ReadFile(filepath.Join(fdInfo, strconv.Itoa(epoll)))
	if err != nil {
		return false
	}
	for line := range strings.Lines(string(info)) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == "tfd:" && words[1] == strconv.Itoa(fd) {
			return true
		}
	}
	return false
}

func (o outer) known() bool { return o.fd >= 0 }

// watch registers it in our epoll, which must not be registered in it.
func (o outer) watch(epoll int) {
	if o.known() {
		event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET&0xffffffff, Fd: int32(o.fd)}
		_ = epollAdd(epoll, o.fd, &event) // if it fails, the runtime looks for events every 10 ms
	}
}

func (o outer) unwatch(epoll int) {
	if o.known() {
		_ = unix.EpollCtl(epoll, unix.EPOLL_CTL_DEL, o.fd, nil)
	}
}

// isIn reports whether one of the events is that of the runtime's epoll.
func (o outer) isIn(events []unix.EpollEvent) bool {
	for i := range events {
		if events[i].Fd == int32(o.fd) {
			return true
		}
	}
	return false
}
