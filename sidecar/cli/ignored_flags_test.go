package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestAFlagOfRunIsEitherUsedOrHiddenWithAWarning(t *testing.T) {
	all := []string{"app", "default-cluster", "script", "listen", "log-level", "log-format"}
	used := map[string][]string{"run": all, "validate": all, "explain": all[:4], "doctor": all[:4], "test": all[:3], "replay": all[:3]}
	for _, flag := range all {
		for _, cmd := range rootCommand().Commands() {
			if cmd.Flag("config") == nil {
				continue
			}
			var warnings strings.Builder
			cmd.SetErr(&warnings)
			if err := cmd.ParseFlags([]string{"--" + flag, "x"}); err != nil {
				t.Fatalf("%s: %v", cmd.Name(), err)
			}
			if cmd.PreRun != nil {
				cmd.PreRun(cmd, nil)
			}
			listed := strings.Contains(cmd.Flags().FlagUsages(), "--"+flag+" string")
			warned := strings.Contains(warnings.String(), "--"+flag+" has no effect")
			if want := slices.Contains(used[cmd.Name()], flag); listed != want || warned == want {
				t.Errorf("%s --%s: listed %t, warned %t", cmd.Name(), flag, listed, warned)
			}
		}
	}
}
