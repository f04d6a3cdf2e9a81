package input

import (
	"fmt"
	goruntime "runtime"
	"strings"
	"testing"
)

func FuzzFurtherBytesDoNotChangeHowABodyBegins(f *testing.F) {
	for _, text := range []string{" {", "\uFEFF[", "\xFF\xFE \x00{\x00", "\xFE\xFF\x00[", "\x00[", "\xEF\xBBx", " \x00x\x00"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		for n := range min(len(text), 64) {
			if start := jsonStart(text[:n]); start != startUnknown && start != jsonStart(text) {
				t.Errorf("%q is %d, its first %d bytes are %d", text, jsonStart(text), n, start)
			}
		}
	})
}

func TestTheEstimateCoversTheMemoryOfAParsedBody(t *testing.T) {
	live := func() int64 {
		var stats goruntime.MemStats
		goruntime.GC()
		goruntime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	var keys strings.Builder
	for i := range 50000 {
		fmt.Fprintf(&keys, `"k%d":0.5,`, i)
	}
	bodies := []string{"{" + keys.String() + `"":0}`}
	for _, item := range []string{`0.5,`, `"ü",`, `[],`, `{},`, `{"role":"user","content":"a text of some words"},`} {
		bodies = append(bodies, "["+strings.Repeat(item, 50000)+"0]")
	}
	for _, body := range bodies {
		estimate := memoryEstimate{costs: jsonCosts}
		estimate.Write([]byte(body))
		before := live()
		parsed, err := parseJSON([]byte(body), new(bool))
		if taken := live() - before; err != nil || taken > estimate.bytes {
			t.Errorf("%.20s takes %d bytes, the estimate is %d (%v)", body, taken, estimate.bytes, err)
		}
		goruntime.KeepAlive(parsed)
	}
}

func TestAHugeListIsNotRecorded(t *testing.T) {
	for length, recorded := range map[int]bool{1000: true, 100000: false} {
		body := "[" + strings.Repeat("1,", length) + "1]"
		parsed, err := parseJSON([]byte(body), new(bool))
		if err != nil || (parsed.ReadParts() == body) != recorded {
			t.Errorf("a list of %d is recorded as %.20s (%v)", length, parsed.ReadParts(), err)
		}
	}
}
