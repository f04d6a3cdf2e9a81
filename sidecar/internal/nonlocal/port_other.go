//go:build !linux

package nonlocal

import "syscall"

func choosePortOnConnect(_, _ string, _ syscall.RawConn) error { return nil }
