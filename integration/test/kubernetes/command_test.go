package kubernetes_test

import (
	"strings"
	"testing"
)

func TestTheProgramHasTheCommandsOfTheManifests(t *testing.T) {
	forEachDeployment(t, func(t *testing.T, m *manifests) {
		command := m.sidecar().Lifecycle.PreStop.Exec.Command
		if command[0] != "/outrider" {
			t.Errorf("the image has no %s", command[0])
		}
		help := outrider(t, t.TempDir(), nil, command[1], "--help")
		if !strings.Contains(help, "outrider "+command[1]) || !strings.Contains(help, command[2]+" ") {
			t.Errorf("the program does not have %q:\n%s", command, help)
		}
	})
}
