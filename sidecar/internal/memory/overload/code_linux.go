package overload

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// disableReadAhead makes the kernel read only the pages of mapped files that are used. By default it reads 128 KiB or
// more around each, which in a full container evict the code that runs next, so that the sidecar hardly advances.
func disableReadAhead() {
	mappings, _ := os.ReadFile("/proc/self/maps")
	for line := range strings.Lines(string(mappings)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err == nil && strings.Contains(line, " /") {
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_RANDOM) // it is only advice
		}
	}
}
