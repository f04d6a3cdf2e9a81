package rollout_test

import (
	"sync/atomic"
	"testing"
	"time"

	"outrider/sidecar/rollout"
)

// slowClusters are healthy clusters. A script can read from them that the machine is busy.
type slowClusters struct {
	oneAndTwo

	busy *atomic.Bool
}

func (c slowClusters) Health(name string) (healthy, total int, ok bool) {
	if name == "one" && c.busy.Load() {
		return 0, 1, true
	}
	return c.oneAndTwo.Health(name)
}

const slowWhenBusy = `function route(req, ctx) {
  while (ctx.clusters.one.healthy === 0);
  return 'two';
}`

// onProbation activates slowWhenBusy and lets three calls time out. Tests with such short timeouts are not
// parallel, because a timeout counts the CPU time of the whole process. The fallback keeps its long one.
func onProbation(t *testing.T, busy *atomic.Bool, window time.Duration) (s *site, good string) {
	t.Helper()
	s = open(t, always("one"), func(with *setup) { with.config.Clusters = slowClusters{busy: busy} })
	good = s.Status().Version
	s.write(slowWhenBusy)
	s.reload(func(with *rollout.Settings) { with.Timeout, with.Probation.Window = 30*time.Millisecond, window })
	busy.Store(true)
	for i := range 3 {
		if d := s.Route(from(i, "/")); name(d) != "one" || d.Covered == nil {
			t.Fatalf("a request that timed out went to %s", name(d))
		}
	}
	return s, good
}

func TestTimeoutsThatDoNotRecurCauseNoRollback(t *testing.T) {
	var busy atomic.Bool
	s, good := onProbation(t, &busy, longWindow)
	busy.Store(false)
	s.watched()
	s.write("function route( {") // reported after the version was judged
	s.await("the broken file is refused", func() bool { return s.log.count("script refused") == 1 })
	if now := s.Status(); now.Version == good || now.Rollbacks != 0 {
		t.Errorf("the status is %+v", now)
	}
}

func TestTimeoutsThatRecurCauseARollback(t *testing.T) {
	var busy atomic.Bool
	s, good := onProbation(t, &busy, longWindow)
	s.watched()
	s.await("the good version is back", func() bool {
		s.Route(from(1, "/")) // the timeouts may not be confirmed at once on a busy machine
		return s.Status().Version == good
	})
}

func TestTimeoutsAfterTheWindowAreAnnouncedIfTheyRecur(t *testing.T) {
	for recur, want := range map[bool]rollout.State{true: rollout.Failing, false: rollout.OnProbation} {
		var busy atomic.Bool
		s, _ := onProbation(t, &busy, time.Nanosecond)
		if a := s.Announcement(); a.Settled {
			t.Errorf("before the timeouts are judged: %+v", a)
		}
		busy.Store(recur)
		s.Judge()
		if a := s.Announcement(); a.State != want || a.Settled == recur || (a.Failure.Version != "") != recur {
			t.Errorf("recurring %v: %+v", recur, a)
		}
	}
}
