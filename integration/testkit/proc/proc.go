// Package proc reads what processes use from /proc (proc(5)). It compiles everywhere, and works only on Linux.
package proc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// clockTick is the unit of utime and stime in /proc/PID/stat: USER_HZ is 100 wherever Go runs on Linux.
const clockTick = 10 * time.Millisecond

// Usage is the CPU time, user and system, that a set of processes has used so far.
type Usage struct {
	clock   time.Duration         // of all threads, also of those that ended; in clock ticks
	threads map[int]time.Duration // of each thread that lives, by its id; in nanoseconds
	sleeps  map[int]uint64        // how often each of them has blocked: its voluntary context switches
}

// WakeupsSince returns how often the threads that live have blocked, and so were woken, after an earlier reading.
func (after Usage) WakeupsSince(before Usage) uint64 {
	var sum uint64
	for id, now := range after.sleeps {
		sum += now - before.sleeps[id]
	}
	return sum
}

// Since returns what was used after an earlier reading of the same processes. The threads tell it exactly,
// unless the kernel has no figures for them, or one ended in between and took its figure with it: then the
// clock answers.
func (after Usage) Since(before Usage) time.Duration {
	if len(after.threads) == 0 {
		return after.clock - before.clock
	}
	for id := range before.threads {
		if _, lives := after.threads[id]; !lives {
			return after.clock - before.clock
		}
	}
	var used time.Duration
	for id, now := range after.threads {
		used += now - before.threads[id]
	}
	return used
}

// UsageOf reads the CPU time of the processes.
func UsageOf(pids ...int) (Usage, error) {
	sum := Usage{threads: make(map[int]time.Duration), sleeps: make(map[int]uint64)}
	for _, pid := range pids {
		stat, err := read(pid, procfs.Proc.Stat)
		if err != nil {
			return Usage{}, fmt.Errorf("read process %d: %w", pid, err)
		}
		sum.clock += time.Duration(stat.UTime+stat.STime) * clockTick
		threads, err := procfs.AllThreads(pid)
		if err != nil {
			return Usage{}, fmt.Errorf("read the threads of process %d: %w", pid, err)
		}
		for _, thread := range threads {
			if used, err := thread.Schedstat(); err == nil {
				sum.threads[thread.PID] = time.Duration(used.RunningNanoseconds)
			} else if !gone(err) {
				return Usage{}, fmt.Errorf("read the CPU time of thread %d: %w", thread.PID, err)
			}
			if status, err := thread.NewStatus(); err == nil {
				sum.sleeps[thread.PID] = status.VoluntaryCtxtSwitches
			} else if !gone(err) {
				return Usage{}, fmt.Errorf("read the context switches of thread %d: %w", thread.PID, err)
			}
		}
	}
	return sum, nil
}

// Tree returns a process, followed by all its descendants.
func Tree(pid int) ([]int, error) {
	if _, err := procfs.NewProc(pid); err != nil {
		return nil, fmt.Errorf("read process %d: %w", pid, err)
	}
	all, err := procfs.AllProcs()
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	children := make(map[int][]int)
	for _, p := range all {
		if stat, err := p.Stat(); err == nil { // others end meanwhile
			children[stat.PPID] = append(children[stat.PPID], p.PID)
		}
	}
	tree := []int{pid}
	for i := 0; i < len(tree); i++ {
		tree = append(tree, children[tree[i]]...)
	}
	return tree, nil
}

// ResidentMemory returns the bytes of memory that the processes hold; a page that two of them share counts twice.
func ResidentMemory(pids ...int) (int64, error) {
	return sumOf(pids, func(s procfs.ProcStatus) uint64 { return s.VmRSS })
}

// PrivateMemory returns the part of ResidentMemory that no file backs. The pages of an executable are shared by
// all its processes, and the kernel can drop them.
func PrivateMemory(pids ...int) (int64, error) {
	return sumOf(pids, func(s procfs.ProcStatus) uint64 { return s.RssAnon })
}

// PeakMemory returns the highest ResidentMemory of a process so far.
func PeakMemory(pid int) (int64, error) {
	return sumOf([]int{pid}, func(s procfs.ProcStatus) uint64 { return s.VmHWM })
}

func sumOf(pids []int, bytes func(procfs.ProcStatus) uint64) (int64, error) {
	var sum int64
	for _, pid := range pids {
		status, err := read(pid, procfs.Proc.NewStatus)
		if err == nil && status.VmRSS == 0 {
			err = errors.New("it has ended")
		}
		if err != nil {
			return 0, fmt.Errorf("read the memory of process %d: %w", pid, err)
		}
		sum += int64(bytes(status))
	}
	return sum, nil
}

// Descriptors returns the number of open descriptors of a process.
func Descriptors(pid int) (int, error) { return read(pid, procfs.Proc.FileDescriptorsLen) }

// Transfers returns how often a process has read or written, and how many bytes it has read.
func Transfers(pid int) (calls, bytesRead int64, err error) {
	counts, err := read(pid, procfs.Proc.IO)
	return int64(counts.SyscR + counts.SyscW), int64(counts.RChar), err
}

// AllowedCores returns the ids of the cores that this program may run on.
func AllowedCores() ([]int, error) {
	status, err := read(os.Getpid(), procfs.Proc.NewStatus)
	if err != nil {
		return nil, fmt.Errorf("read the allowed cores: %w", err)
	}
	var cores []int
	for _, core := range status.CpusAllowedList {
		cores = append(cores, int(core))
	}
	return cores, nil
}

// read returns one file of a process, parsed.
func read[T any](pid int, file func(procfs.Proc) (T, error)) (parsed T, err error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return parsed, err
	}
	return file(p)
}

// gone reports whether a thread has ended, or the kernel has no such file.
func gone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}
