package health

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"outrider/sidecar/cluster"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

func TestAChangeReadsAsALineOfTheLog(t *testing.T) {
	for want, c := range map[string]Change{
		"app-b:8080 out: failed 2 times: timeout after 1s": {Name: "app-b:8080", To: cluster.Down, Reason: "failed 2 times: timeout after 1s"},
		"app-b:8080 back after 14.2s":                      {Name: "app-b:8080", From: cluster.Down, To: cluster.Up, After: 14_234 * time.Millisecond},
		"app-b:8080 back after 87ms":                       {Name: "app-b:8080", From: cluster.Down, To: cluster.Up, After: 87_432 * time.Microsecond},
		"app-b:8080 back after 5s: on trial":               {Name: "app-b:8080", From: cluster.Down, To: cluster.Up, After: 5 * time.Second, Reason: "on trial"},
		"app-b:8080 suspect: refused":                      {Name: "app-b:8080", To: cluster.Suspect, Reason: "refused"},
		"app-b:8080 back after 1h2m3.5s":                   {Name: "app-b:8080", From: cluster.Down, To: cluster.Up, After: time.Hour + 2*time.Minute + 3500*time.Millisecond},
		"app-b:8080 out: status 500":                       {Name: "app-b:8080", To: cluster.Down, Reason: "status 500"},
	} {
		if got := c.String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestReasonsAreCountedInTheirOrder(t *testing.T) {
	var r reasons
	for _, c := range []struct{ add, want string }{
		{"refused", "refused"},
		{"refused", "failed 2 times: refused"},
		{"timeout after 1s", "failed 3 times: refused, then timeout after 1s"},
		{"refused", "failed 4 times: refused, then timeout after 1s, then refused"},
		{"reset", "failed 5 times: timeout after 1s, then refused, then reset"},
		{"reset", "failed 6 times: timeout after 1s, then refused, then reset"},
	} {
		r = r.add(c.add)
		if r.String() != c.want {
			t.Errorf("%q, want %q", r, c.want)
		}
	}
}
