package headroom_test

import (
	"errors"
	"regexp"
	"runtime"
	"testing"

	"outrider/integration/testkit/scripttest"
	"outrider/scripting/support/headroom"
)

const mib = 1 << 20

// fill runs a job that allocates so many blocks of a MiB. With keep they stay in use until it ends.
func fill(blocks int, keep bool) (done int, err error) {
	work := &headroom.Work{What: "the input", Size: 123, Remedy: "shorten it"}
	err = headroom.Run(work, func(job *headroom.Job) error {
		var kept [][]byte
		for ; done < blocks; done++ {
			job.Grow(mib)
			if kept = append(kept, make([]byte, mib)); !keep {
				kept = nil
			}
		}
		runtime.KeepAlive(kept)
		return nil
	})
	return done, err
}

func TestJobEndsBeforeItTakesMoreThanIsFree(t *testing.T) {
	scripttest.LimitMemory(t, 64*mib, 20*mib)
	done, err := fill(100, true)
	short, ok := errors.AsType[*headroom.Error](err)
	if !ok || done < 15 || done > 21 {
		t.Fatalf("got %v after %d MiB", err, done)
	}
	if short.Free < 15*mib || short.Need <= short.Free {
		t.Errorf("the job's own memory does not count as free: %+v", short)
	}
	want := `^the input is 123 bytes and needs about \d+ MiB of memory to load, but only \d+ of 64 MiB are free: raise the memory limit, or shorten it$`
	if !regexp.MustCompile(want).MatchString(err.Error()) {
		t.Error(err)
	}
}

func TestGarbageEndsNoJob(t *testing.T) {
	scripttest.LimitMemory(t, 64*mib, 20*mib)
	if _, err := fill(100, false); err != nil {
		t.Error(err)
	}
}

func TestSmallJobRunsInAFullContainer(t *testing.T) {
	scripttest.LimitMemory(t, 64*mib, -8*mib)
	if _, err := fill(3, true); err != nil {
		t.Error(err)
	}
}

func TestOtherPanicsPassThrough(t *testing.T) {
	scripttest.LimitMemory(t, 64*mib, 20*mib)
	defer func() {
		if x := recover(); x != "other" {
			t.Errorf("recovered %v", x)
		}
	}()
	_ = headroom.Run(new(headroom.Work), func(*headroom.Job) error { panic("other") })
}
