//go:build !linux

package heap

func disableHugePages() {}
