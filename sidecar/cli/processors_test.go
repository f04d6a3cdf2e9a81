package cli

import "testing"

func TestGOMAXPROCSOfTheUserTurnsTheGovernorOff(t *testing.T) {
	for value, governed := range map[string]bool{"1": false, "64": false, "": true, "0": true, "many": true} {
		t.Setenv("GOMAXPROCS", value)
		if got := newGovernor() != nil; got != governed {
			t.Errorf("GOMAXPROCS=%s: governed %t", value, got)
		}
	}
}
