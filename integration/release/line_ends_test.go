//go:build linux && integration

package release_test

import (
	"os/exec"
	"testing"
)

func TestACloneOfGitForWindowsHasTheSameBytes(t *testing.T) {
	checkOut := func(autocrlf string) string {
		folder := t.TempDir() + "/"
		run(t, "git", "-C", "../..", "-c", "core.autocrlf="+autocrlf, "checkout-index", "--all", "--prefix", folder)
		return folder
	}
	if text, err := exec.Command("diff", "-rq", checkOut("false"), checkOut("true")).CombinedOutput(); err != nil {
		t.Errorf("%v\n%.1000s", err, text)
	}
}
