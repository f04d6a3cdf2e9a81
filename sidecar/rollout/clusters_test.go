package rollout_test

import (
	"strings"
	"testing"

	"outrider/scripting/cases"
)

// While a reload is prepared, the clusters that it removes still exist.
func TestAReloadChecksTheScriptAgainstTheNewClusters(t *testing.T) {
	s := open(t, "function route(req, ctx) { return ctx.ask('two', {}).status === 200 ? 'one' : null; }")
	settings := s.settings()
	settings.Clusters = []cases.Cluster{{Name: "one"}}
	candidate, err := s.Prepare(settings)
	if err == nil {
		candidate.Drop()
		t.Fatal("accepted without the cluster that every request asks")
	}
	if !strings.Contains(err.Error(), `there is no cluster "two"`) {
		t.Error(err)
	}

	s.write(always("two"))
	if candidate, err = s.Prepare(settings); err != nil {
		t.Fatal(err)
	}
	candidate.Drop()
	if s.log.count(`route returns "two", which is not a cluster`) == 0 {
		t.Errorf("no warning:\n%s", s.log)
	}
}
