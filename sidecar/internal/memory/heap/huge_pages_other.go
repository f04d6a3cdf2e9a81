//go:build !linux

package heap

func avoidHugePages() {}
