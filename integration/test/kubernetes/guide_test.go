package kubernetes_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestTheGuidesValidateCommandsWorkInTheirFolders(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../../docs/guides/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile("```sh\n([^`]*)outrider (validate[^`]*)```").FindAllStringSubmatch(string(guide), -1)
	folders := []string{oneService, severalServices, "../test/kubernetes/testdata/shop"}
	if len(commands) != len(folders) {
		t.Fatalf("the guide has the commands %q, want one for each of %q", commands, folders)
	}
	for i, folder := range folders {
		shell := exec.Command("sh", "-c", commands[i][1]+`"$0" `+commands[i][2], binary)
		shell.Dir, shell.Env = copyFolder(t, folder), []string{}
		if output, err := shell.CombinedOutput(); err != nil || !strings.Contains(string(output), " is fine: ") || !strings.Contains(string(output), "route.js") {
			t.Errorf("in %s: %v\n%s", folder, err, output)
		}
	}
}
