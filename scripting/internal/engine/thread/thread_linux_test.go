package thread

import (
	"runtime"
	"testing"
	"time"
)

func TestAThreadIsNotChargedForTheWorkOfAnother(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	sleeper, done := make(chan ID), make(chan struct{})
	defer close(done)
	go func() {
		runtime.LockOSThread()
		sleeper <- Current()
		<-done
	}()
	read := func(id ID) time.Duration {
		used, isOwn := CPUTime(id)
		if !isOwn {
			t.Fatalf("thread %d has no clock", id)
		}
		return used
	}
	const work = 50 * time.Millisecond
	other, own := <-sleeper, Current()
	before := read(other)
	for end := read(own) + work; read(own) < end; {
		continue
	}
	if charged := read(other) - before; charged >= work {
		t.Errorf("a sleeping thread has used %v", charged)
	}
}
