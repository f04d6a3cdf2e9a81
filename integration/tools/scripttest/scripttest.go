// Package scripttest prepares a test process that loads scripts with different timeouts.
package scripttest

import (
	"time"

	"github.com/sirupsen/logrus"

	"outrider/scripting"
)

// AllowLongTimeouts lets tests load scripts with timeouts of up to ten seconds, in any order.
// Call it from TestMain: the first script of a process sets the maximum for all.
func AllowLongTimeouts() {
	s, err := scripting.Load(scripting.Source{Code: []byte("function route() {}")}, scripting.Options{
		Log: logrus.New(), Clusters: noClusters{}, Timeout: 10 * time.Second,
	})
	if err != nil {
		panic(err)
	}
	s.Close()
}

type noClusters struct{}

func (noClusters) Names() []string                   { return nil }
func (noClusters) Health(string) (_, _ int, ok bool) { return 0, 0, false }
