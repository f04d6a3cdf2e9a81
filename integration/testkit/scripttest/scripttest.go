// Package scripttest has the settings of tests that run scripts.
package scripttest

import (
	"runtime/debug"
	"time"
)

// Timeout is the deadline of a script's calls, its top level and its tests, in every test that is not about that
// deadline. The race detector makes calls ten times as slow, and some tests have large inputs. This is
// the most that script.timeout allows.
const Timeout = 10 * time.Second

// TimeoutVariable sets Timeout in the environment of the program.
const TimeoutVariable = "OUTRIDER_SCRIPT__TIMEOUT=10s"

// CollectLessOften saves a test process an eighth of its CPU time. Its heap is small, so a few
// scripts are enough to start the garbage collector.
func CollectLessOften() { debug.SetGCPercent(400) }
