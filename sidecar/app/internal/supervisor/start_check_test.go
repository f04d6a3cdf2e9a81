package supervisor

import (
	"strings"
	"testing"
)

func TestAnAppOnLoopbackGetsAutoAsItsAddressIfTheSidecarChoosesThePort(t *testing.T) {
	_, c := newRunningApp(t)
	for keepsPORT, want := range map[bool]string{true: `"127.0.0.1:3000"`, false: `"auto"`} {
		s := &Supervisor{onAll: true, keepsPORT: keepsPORT}
		if got := s.addressAdvice(c.Backends()[0], []string{"127.0.0.1:3000"}); !strings.Contains(got, "address: "+want+" under app and restart the sidecar") {
			t.Error(got)
		}
	}
}
