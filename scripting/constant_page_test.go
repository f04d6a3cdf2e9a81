package scripting

import (
	"strings"
	"testing"
	"unsafe"
)

func TestConstantPageIsNotConvertedForEachRequest(t *testing.T) {
	want := "café" + strings.Repeat("x", 1000)
	for _, page := range []string{"'" + want + "'", "'café' + 'x'.repeat(1000)", "`café${'x'.repeat(1000)}`"} {
		s := load(t, "const page = "+page+"; function route() { return { respond: { body: page } } }", func(o *Options) { o.Workers = 1 })
		s.eval(t, get("/"))
		if a, b := s.eval(t, get("/")), s.eval(t, get("/")); a != want || unsafe.StringData(a) != unsafe.StringData(b) {
			t.Errorf("%.30s gives %.10s, or a new copy of it", page, a)
		}
	}
}
