// Package scripttest prepares a test process that loads many scripts.
package scripttest

import (
	"runtime/debug"
	"time"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
)

// AllowLongTimeouts lets tests load scripts with timeouts of up to ten seconds, in any order.
// Call it from TestMain: the first script of a process sets the maximum for all.
func AllowLongTimeouts() {
	s, err := scripting.Load(scripting.Source{Code: []byte("function route() { return null; }")}, scripting.Options{
		Log: logrus.New(), Clusters: noClusters{}, Timeout: 10 * time.Second,
	})
	if err != nil {
		panic(err)
	}
	s.Close()
}

// CollectLessOften saves a test process an eighth of its CPU time. Its heap is small, so a few
// scripts are enough to start the garbage collector.
func CollectLessOften() { debug.SetGCPercent(400) }

type noClusters struct{}

func (noClusters) Names() []string                   { return nil }
func (noClusters) Health(string) (_, _ int, ok bool) { return 0, 0, false }
