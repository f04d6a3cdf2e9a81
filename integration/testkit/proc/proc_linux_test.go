//go:build integration

package proc

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"
)

func TestUsageOfThisProcessIsWhatTheKernelChargesIt(t *testing.T) {
	least := charged(t)
	got, err := UsageOf(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	most := charged(t)
	// utime and stime are each cut to whole ticks.
	if got.clock < least-2*clockTick || got.clock > most {
		t.Errorf("the clock says %v, getrusage %v before and %v after", got.clock, least, most)
	}
	var sum time.Duration
	for _, used := range got.threads {
		sum += used
	}
	if sum == 0 || sum > most {
		t.Errorf("the threads add up to %v, getrusage says %v", sum, most)
	}
}

func TestTreeHasTheProcessAndItsDescendants(t *testing.T) {
	shell := exec.Command("sh", "-c", "sleep 60 & echo $!; wait")
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := shell.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
	}()
	var child int
	if _, err := fmt.Fscanln(bufio.NewReader(out), &child); err != nil {
		t.Fatal(err)
	}
	got, err := Tree(shell.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	want := []int{shell.Process.Pid, child}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMemoryAndCoresOfThisProcessAreKnown(t *testing.T) {
	resident, err1 := ResidentMemory(os.Getpid())
	private, err2 := PrivateMemory(os.Getpid())
	peak, err3 := PeakMemory(os.Getpid())
	if err := errors.Join(err1, err2, err3); err != nil || resident < 1<<20 || private == 0 || private >= min(resident, peak) {
		t.Errorf("%d bytes resident, %d private, %d at the peak: %v", resident, private, peak, err)
	}
	if cores, err := AllowedCores(); err != nil || len(cores) == 0 {
		t.Errorf("cores %v, %v", cores, err)
	}
}

func TestDescriptorsAndTransfersAreCounted(t *testing.T) {
	file, err1 := os.Open("/dev/zero")
	n, err2 := file.Read(make([]byte, 8<<20))
	before, err3 := Descriptors(os.Getpid())
	file.Close()
	after, err4 := Descriptors(os.Getpid())
	calls, bytesRead, err5 := Transfers(os.Getpid())
	if err := errors.Join(err1, err2, err3, err4, err5); err != nil || after != before-1 || calls == 0 || bytesRead < int64(n) {
		t.Errorf("%d descriptors, then %d; %d calls have read %d bytes: %v", before, after, calls, bytesRead, err)
	}
}

// charged is the CPU time of this process so far.
func charged(t *testing.T) time.Duration {
	t.Helper()
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		t.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}
