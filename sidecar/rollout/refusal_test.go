package rollout

import (
	"testing"
	"time"

	"outrider/scripting/cases"
)

// Refusals in state_dir were saved with a hash of this text.
func TestFingerprintOfARefusalIsThatOfEarlierReleases(t *testing.T) {
	s := Settings{
		File: "none/route.js", Env: map[string]string{"A": "b"}, ListedEnv: []string{"A"}, Clusters: []cases.Cluster{{Name: "one", Backends: []string{"a:1"}}},
		Timeout: time.Second, OnError: "fail", Probation: ProbationRules{0.01, 5, time.Minute}, Shadow: Shadowing{Sample: 0.1}, Record: 10, MaxMoved: 1,
	}
	const text = "1234567{none/route.js [] false  map[A:b] [] [] [{one [a:1]}] 1s fail false  {0.01 5 1m0s} { 0.1} 10 1}"
	if got, want := fingerprint("1234567", s), hashOf([]byte(text)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
