package scripting

import (
	"strings"
	"testing"

	"outrider/scripting/internal/call/decision"
)

func TestFaultsAreReadAndDescribed(t *testing.T) {
	for fault, want := range map[string]string{
		"{ delay: '2s', jitter: 500 }": "delay 2s, jitter 500ms",
		"{ rate: 1000, cut: 0 }":       "1000 bytes/s, cut after 0 bytes",
		"{ reset: true, hang: false }": "reset",
		"{ delay: -1 }":                "fault.delay: ",
		"{ rate: 0 }":                  "fault.rate is the number 0; expected a number of bytes",
		"{ cut: '1' }":                 "fault.cut is the string",
		"{ hang: 1 }":                  "fault.hang is the number 1; expected true or false",
		"{ latency: 1 }":               `fault has the unknown key "latency"`,
		"'slow'":                       "fault is the string",
	} {
		for _, target := range []string{"cluster: 'one'", "respond: { status: 200 }"} {
			s := load(t, "function route() { return { "+target+", fault: "+fault+" }; }")
			d := s.Route(get("/"))
			got := ""
			if d.Err != nil {
				got = d.Err.Error()
			} else if d.Fault != nil {
				got = d.Fault.String()
			}
			if !strings.Contains(got, want) {
				t.Errorf("%s, %s: %s, want %s", target, fault, got, want)
			}
		}
	}
}

func TestAnObjectOrSymbolAsAByteCountIsABadReturn(t *testing.T) {
	for _, count := range []string{"ctx.env", "Symbol()"} {
		d := load(t, "function route(req, ctx) { return { cluster: 'one', fault: { cut: "+count+" } } }").Route(get("/"))
		if d.Outcome != decision.BadReturn || !strings.Contains(d.Err.Error(), "expected a number of bytes") {
			t.Errorf("%s: %+v", count, d)
		}
	}
}
