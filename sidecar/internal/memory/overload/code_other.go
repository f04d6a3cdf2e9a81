//go:build !linux

package overload

func disableReadAhead() {}
