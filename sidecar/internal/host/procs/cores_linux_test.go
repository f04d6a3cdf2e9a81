package procs

import (
	"fmt"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// hostStat returns /proc/stat of a host with 64 cores after a second. Cores 0 to 7 are busy.
func hostStat() string {
	stat := "cpu  480 0 240 5040 560 0 40 40 160 0\n"
	for core := range 64 {
		if core < 8 {
			stat += fmt.Sprintf("cpu%d 60 0 30 0 0 0 5 5 20 0\n", core)
		} else {
			stat += fmt.Sprintf("cpu%d 0 0 0 90 10 0 0 0 0 0\n", core)
		}
	}
	return stat + "intr 250384 0 0 7 7 7\nctxt 12\n"
}

func TestOnlyTheCoresOfTheCpusetCount(t *testing.T) {
	for name, c := range map[string]struct {
		stat        string
		first, last int
		want        coreTimes
	}{
		"all":              {hostStat(), 0, 63, coreTimes{64, 56 * time.Second, 64 * time.Second}},
		"busy ones":        {hostStat(), 4, 7, coreTimes{4, 0, 4 * time.Second}},
		"one of them idle": {hostStat(), 7, 8, coreTimes{2, time.Second, 2 * time.Second}},
		"renumbered":       {"cpu0 1 1 1 1\ncpu1 1 1 1 1\n", 1, 2, coreTimes{}},
		"empty":            {"", 0, 1, coreTimes{}},
	} {
		var allowed unix.CPUSet
		for core := c.first; core <= c.last; core++ {
			allowed.Set(core)
		}
		if got := parseCoreTimes(c.stat, &allowed); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestTheCoresOfThisProcessAreKnownIfTheKernelListsThem(t *testing.T) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		t.Fatal(err)
	}
	stat, _ := os.ReadFile("/proc/stat") // a sandbox may hide it
	if got, want := readCoreTimes().count, parseCoreTimes(string(stat), &allowed).count; got != want {
		t.Errorf("got the times of %d cores, want %d", got, want)
	}
}

func FuzzCoreTimesAreOfAllAllowedCoresOrUnknown(f *testing.F) {
	f.Add(hostStat())
	f.Add("cpu0\ncpu65535 1\ncpu-1 1\ncpu1 x")
	f.Fuzz(func(t *testing.T, stat string) {
		if got := parseCoreTimes(stat, &unix.CPUSet{0b11}); got.count != 2 && got != (coreTimes{}) {
			t.Errorf("got %+v", got)
		}
	})
}
