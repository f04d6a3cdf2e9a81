package procs

import (
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// The lines of /proc/stat count in ticks, in these columns among others (see proc_stat(5)). The columns after
// stealColumn repeat parts of earlier ones.
const (
	tick = 10 * time.Millisecond

	idleColumn   = 4
	iowaitColumn = 5
	stealColumn  = 8
)

func readCoreTimes() coreTimes {
	var allowed unix.CPUSet
	stat, err := os.ReadFile("/proc/stat")
	if err != nil || unix.SchedGetaffinity(0, &allowed) != nil {
		return coreTimes{}
	}
	return parseCoreTimes(string(stat), &allowed)
}

func parseCoreTimes(stat string, allowed *unix.CPUSet) (sum coreTimes) {
	for line := range strings.Lines(stat) {
		name, _, _ := strings.Cut(line, " ")
		if core, err := strconv.ParseUint(strings.TrimPrefix(name, "cpu"), 10, 16); err != nil || !allowed.IsSet(int(core)) {
			continue
		}
		sum.count++
		for column, field := range strings.Fields(line) {
			ticks, _ := strconv.ParseInt(field, 10, 64) // 0 for the name
			if column <= stealColumn {
				sum.total += time.Duration(ticks) * tick
			}
			if column == idleColumn || column == iowaitColumn {
				sum.idle += time.Duration(ticks) * tick
			}
		}
	}
	if sum.count != allowed.Count() { // a container may have its own numbers for the cores
		return coreTimes{}
	}
	return sum
}
