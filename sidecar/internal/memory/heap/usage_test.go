package heap

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestUsageTellsGarbageFromLiveObjects(t *testing.T) {
	const size = 64 << 20 // far more than other tests leave behind
	needed := func() int64 { held, garbage := Usage(); return held - garbage }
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
