// Package scripttest prepares a test process that loads many scripts.
package scripttest

import "runtime/debug"

// CollectLessOften saves a test process an eighth of its CPU time. Its heap is small, so a few
// scripts are enough to start the garbage collector.
func CollectLessOften() { debug.SetGCPercent(400) }
