package cgroup

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// readHead reads the beginning of a file that needs no disk; 0 bytes after an error. It uses a raw system call,
// because waking the runtime's monitor thread would cost more than the read.
func readHead(file *os.File, head []byte) (n int) {
	raw, err := file.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) {
		got, _, errno := unix.RawSyscall6(unix.SYS_PREAD64, fd, uintptr(unsafe.Pointer(&head[0])), uintptr(len(head)), 0, 0, 0)
		if errno == 0 {
			n = int(got)
		}
	})
	return n
}
