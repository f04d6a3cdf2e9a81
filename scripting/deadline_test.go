package scripting

import (
	"errors"
	goruntime "runtime"
	"strings"
	"testing"
	"time"

	"outrider/integration/testkit/faketime"
	"outrider/scripting/internal/engine/thread"
)

// readsInALoop passes a checkpoint before each time that it reads a header.
var readsInALoop = route("for (let i = 0; i < Number(req.path.slice(1)); i++) req.headers.get('h' + i); return 'one';")

// A machine lets a call compute in fake time.
type machine struct {
	fakeCPU
	slowdown time.Duration
}

// work uses CPU time without passing a checkpoint.
func (m *machine) work(d time.Duration) {
	for range d / time.Millisecond {
		m.used.Add(int64(time.Millisecond))
		pass(max(m.slowdown, 1) * time.Millisecond)
	}
}

// call routes a request that takes so many steps. It returns the decision, and how long it took.
func (r *loadedScript) call(steps string, step func()) (Decision, time.Duration) {
	pass(time.Second)
	began := time.Now()
	return r.Route(&limitedRequest{req: get("/" + steps), onRead: step}), time.Since(began)
}

func TestTimeoutCountsOnlyTheCPUTimeOfTheCall(t *testing.T) {
	for _, row := range []struct {
		name, steps string // each takes a millisecond of CPU time
		slowdown    time.Duration
		want        Outcome
		within      time.Duration
	}{
		{"a long call", "90", 1, OK, 90 * time.Millisecond},
		{"a long call with 1 % of a processor", "90", 100, OK, 9 * time.Second},
		{"an endless loop", "Infinity", 1, Timeout, 120 * time.Millisecond},
		{"an endless loop with a quarter of a processor", "Infinity", 4, Timeout, 450 * time.Millisecond},
	} {
		faketime.Test(t, func(t *testing.T) {
			m := &machine{slowdown: row.slowdown}
			s := load(t, readsInALoop, shortDeadline, m.option)
			defer s.Close()
			d, took := s.call(row.steps, func() { m.work(time.Millisecond) })
			if d.Outcome != row.want || took > row.within || s.hangs() != (row.want == Timeout) {
				t.Errorf("%s: %v after %v; hangs: %v", row.name, d.Outcome, took, s.hangs())
			}
		})
	}
}

func TestWithoutClocksOfThreadsCallsShareTheCPUTimeOfTheProcess(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		const calls = 4
		began := time.Now()
		s := load(t, readsInALoop, shortDeadline, func(o *Options) {
			o.Workers, o.cpuTime = calls, func(thread.ID) (time.Duration, bool) { return time.Since(began), false }
		})
		defer s.Close()
		took := make(chan time.Duration)
		for range calls {
			go func() {
				_, d := s.call("Infinity", func() { pass(time.Millisecond) })
				took <- d
			}()
		}
		for range calls {
			if d := <-took; d.Round(defaultTimeout) != calls*defaultTimeout {
				t.Errorf("interrupted after %v", d)
			}
		}
	})
}

func TestACallThatSpinsWithTheGarbageCollectorRunsAgainWithoutRepeatingItsEffects(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		var m machine
		asked, reported := 0, 0
		s := load(t, route("console.log('once'); ctx.ask('one', { method: 'POST', path: '/' }); for (const h of 'abc') req.headers.get(h); return 'one';"),
			shortDeadline, m.option, func(o *Options) {
				o.Ask = func(LiveRequest, Question) (string, *Respond) { asked++; return `{"status":200}`, nil }
				o.OnCall = func(*Inputs, Decision) { reported++ }
			})
		defer s.Close()
		steps := []time.Duration{2 * slice, 3 * time.Second, 0, 0, 0}
		d, _ := s.call("", func() {
			m.work(steps[0])
			steps = steps[1:]
		})
		if d.Outcome != OK || len(steps) > 0 || s.hangs() || s.Stuck() > 0 {
			t.Errorf("%+v with %d steps left; hangs: %v, stuck: %d", d, len(steps), s.hangs(), s.Stuck())
		}
		if asked != 1 || reported != 1 || strings.Count(s.messages(), "once") != 1 {
			t.Errorf("%d subrequests, %d records, and the log %q", asked, reported, s.messages())
		}
	})
}

func TestACallThatIsSlowInBuiltInFunctionsTwiceHasHung(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		var m machine
		s := load(t, readsInALoop, shortDeadline, m.option)
		defer s.Close()
		d, took := s.call("Infinity", func() { m.work(defaultTimeout / 2) })
		if d.Outcome != Timeout || took > 5*defaultTimeout || !s.hangs() {
			t.Errorf("%+v after %v; hangs: %v", d, took, s.hangs())
		}
	})
}

func TestTheWallClockLimitsOvertakenCallsOnlyWhileTheScriptHangs(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		began := time.Now()
		s := load(t, readsInALoop, shortDeadline, func(o *Options) { // each thread gets a tenth of a processor
			o.cpuTime = func(thread.ID) (time.Duration, bool) { return time.Since(began) / 10, true }
		})
		defer s.Close()
		step := func() { pass(10 * time.Millisecond) }
		twoCalls := func() (first, second Outcome) {
			leader := make(chan Decision)
			go func() { leader <- s.Route(&limitedRequest{req: get("/80"), onRead: step}) }()
			pass(50 * time.Millisecond)
			second = s.Route(&limitedRequest{req: get("/50"), onRead: step}).Outcome
			return (<-leader).Outcome, second
		}
		s.call("Infinity", step)
		if first, second := twoCalls(); first != OK || second != Timeout || s.LongestCall() != hangStretch*defaultTimeout {
			t.Errorf("after a hang: %v and %v; LongestCall() = %v", first, second, s.LongestCall())
		}
		pass(hangTime - 700*time.Millisecond) // that timeout proves nothing, and so has not prolonged the time
		if first, second := twoCalls(); first != OK || second != OK || s.LongestCall() != longestStall {
			t.Errorf("later: %v and %v; LongestCall() = %v", first, second, s.LongestCall())
		}
	})
}

func TestALateCallThatMakesProgressRenewsTheLimitOfItsCaller(t *testing.T) {
	faketime.Test(t, func(t *testing.T) {
		s := load(t, readsInALoop, shortDeadline, new(fakeCPU).option)
		defer s.Close()
		for pause, want := range map[time.Duration]bool{defaultTimeout / 10: false, time.Second: true} {
			r := &limitedRequest{req: get("/5"), onRead: func() { pass(pause) }}
			if d := s.Route(r); d.Outcome != OK || (r.turns > 0) != want {
				t.Errorf("pauses of %v: %+v after %d renewals", pause, d, r.turns)
			}
		}
	})
}

func TestOnlyACallThatRunsIsBlamedForTheGrowthOfTheHeap(t *testing.T) {
	for runs, want := range map[bool]error{false: nil, true: errMemory} {
		faketime.Test(t, func(t *testing.T) {
			var m machine
			s := load(t, readsInALoop, shortDeadline, m.option)
			defer s.Close()
			pass(time.Second)
			s.adjustWatchdog(t, func(w *watchdog) { w.heap.growth = 16 << 20 })
			goruntime.GC()
			var kept []byte
			steps := 0
			d, _ := s.call("2", func() {
				pass(4*longestTick + longestTick/10) // a tick at the same instant would race with the allocation
				if steps++; steps == 2 {             // the call is measured by now
					kept = make([]byte, 64<<20)
					if runs {
						m.work(2 * longestTick)
					}
					pass(2 * longestTick)
				}
			})
			if !errors.Is(d.Err, want) || kept == nil {
				t.Errorf("the call runs: %v: %v", runs, d.Err)
			}
		})
	}
}
