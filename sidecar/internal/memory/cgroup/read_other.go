//go:build !linux

package cgroup

import "os"

func readHead(file *os.File, head []byte) int {
	n, _ := file.ReadAt(head, 0)
	return n
}
