//go:build unix && !linux

package process

import "syscall"

func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func becomeSubreaper() {}

const witnessIgnores = "HUP QUIT TERM USR1 USR2 TSTP TTIN TTOU"

func blockJobControl() (restore func()) { return func() {} }
