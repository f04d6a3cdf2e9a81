package watch

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func TestReadingAFileAllocatesItsSizeOnce(t *testing.T) {
	const size = 3 << 20
	file := filepath.Join(t.TempDir(), "data.json")
	if err := os.WriteFile(file, make([]byte, size), 0o600); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	content, err := ReadFile(file, MaxSize)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || len(content) != size || allocated > size*3/2 {
		t.Errorf("got %d bytes and %v, and allocated %d", len(content), err, allocated)
	}
}
