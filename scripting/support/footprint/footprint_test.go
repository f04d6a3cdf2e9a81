package footprint

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestReadingTellsGarbageFromLiveObjects(t *testing.T) {
	const size = 64 << 20 // far more than other tests leave behind
	needed := func() int64 { r := Read(); return r.Held - r.Free - r.Young }
	kept := make([]byte, size)
	runtime.GC()
	with := needed()
	runtime.KeepAlive(kept)
	runtime.GC()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.KeepAlive(make([]byte, size))
	if without := needed(); with < size || without > with-size/2 {
		t.Errorf("%d MiB with a live object, %d MiB with as much garbage", with>>20, without>>20)
	}
}

func TestReadingReflectsAllocations(t *testing.T) {
	before := Read()
	kept := make([]byte, 64<<20)
	after := Read()
	runtime.KeepAlive(kept)
	if size := int64(len(kept)); after.Allocated-before.Allocated < size || after.Held < size {
		t.Errorf("64 MiB more made %+v out of %+v", after, before)
	}
}
