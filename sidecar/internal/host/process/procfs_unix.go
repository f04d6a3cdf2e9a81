//go:build unix

package process

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"
)

// processInfo describes a process. In its place, procfs.ProcStat would reach generic code, and the
// linker would keep every parser of that library.
type processInfo struct {
	identity
	parent, group int
	name          string
	zombie        bool
}

// identity distinguishes processes that had the same pid.
type identity struct {
	pid   int
	start uint64
}

// allProcesses returns the visible processes; nil if /proc is missing or belongs to another PID
// namespace.
func allProcesses() []processInfo {
	if self, err := procfs.Self(); err != nil || self.PID != os.Getpid() {
		return nil
	}
	listed, _ := procfs.AllProcs()
	var all []processInfo
	for _, p := range listed {
		if stat, err := p.Stat(); err == nil { // it may have ended
			zombie := stat.State == "Z" && stat.NumThreads <= 1 // the state is that of the first thread
			all = append(all, processInfo{identity{stat.PID, stat.Starttime}, stat.PPID, stat.PGRP, stat.Comm, zombie})
		}
	}
	return all
}

// isShell reports whether a process is a shell, or make. The name of one that runs a script is that of the script, and the
// link to its program is hidden from other users, so this reads its first argument.
func isShell(pid int) bool {
	arguments, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	program, _, _ := strings.Cut(string(arguments), "\x00")
	shells := []string{"sh", "ash", "dash", "bash", "ksh", "mksh", "zsh", "fish", "csh", "tcsh", "busybox", "make", "gmake"}
	return slices.Contains(shells, strings.TrimPrefix(filepath.Base(program), "-")) // a login shell has the hyphen
}

// Signal sets of a process, by their names in proc_pid_status(5).
const ignoredSignals, pendingSignals = "SigIgn", "ShdPnd"

// hasSignal reports whether a signal set of a process contains any of the given signals.
func hasSignal(pid int, set string, signals ...syscall.Signal) bool {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\n"+set+":")
	var mask uint64
	_, _ = fmt.Sscanf(rest, "%x", &mask)
	return slices.ContainsFunc(signals, func(s syscall.Signal) bool { return mask&(1<<(s-1)) != 0 })
}

// tcpListen is the state of a listening socket in /proc/net/tcp.
const tcpListen = 10

// listenersOf returns the TCP addresses on which some processes listen, sorted.
func listenersOf(processes []processInfo) []string {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	var files []string
	for _, info := range processes {
		if p, err := fs.Proc(info.pid); err == nil {
			targets, _ := p.FileDescriptorTargets()
			files = append(files, targets...)
		}
	}
	v4, _ := fs.NetTCP()  //nolint:staticcheck // netlink is faster, but this runs only while an app starts
	v6, _ := fs.NetTCP6() //nolint:staticcheck // likewise
	var addresses []string
	for _, s := range slices.Concat(v4, v6) {
		if s.St == tcpListen && slices.Contains(files, fmt.Sprintf("socket:[%d]", s.Inode)) {
			addresses = append(addresses, net.JoinHostPort(s.LocalAddr.String(), strconv.FormatUint(s.LocalPort, 10)))
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}
