package attach_test

import (
	"path/filepath"
	"strings"
	"testing"
)

// Both versions of compose can read this repository's compose file.
func TestBothVersionsReadTheRepositorysComposeFile(t *testing.T) {
	top, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	own := load(t, top)
	for _, pair := range []string{"a", "b", "c"} {
		holder := own.Services["pair-"+pair]
		if holder.NetworkMode != "" || len(holder.Ports) == 0 {
			t.Errorf("pair-%s does not own its network and ports: %q %v", pair, holder.NetworkMode, holder.Ports)
		}
		for _, port := range holder.Ports {
			if port.HostIP != "127.0.0.1" {
				t.Errorf("pair-%s publishes %v beyond this machine", pair, port)
			}
		}
		for _, name := range []string{"app-", "sidecar-"} {
			if joined := own.Services[name+pair]; joined.NetworkMode != "service:pair-"+pair || !joined.ReadOnly {
				t.Errorf("%s%s: network %q, read-only %v", name, pair, joined.NetworkMode, joined.ReadOnly)
			}
		}
	}
	command := compose("--file", filepath.Join(top, "docker-compose.yml"), "config", "--services")
	text, err := command.Output()
	if err != nil {
		t.Fatalf("compose: %v", err)
	}
	if listed := strings.Fields(string(text)); len(listed) != len(own.Services) {
		t.Errorf("the installed compose reads %v, Docker Compose %d services", listed, len(own.Services))
	}
}

func TestTheRepositorysProjectsLabelTheirFoldersForSELinux(t *testing.T) {
	for _, folder := range []string{"../../..", "../../examples", "../../examples/php", "../../examples/services"} {
		folder, err := filepath.Abs(folder)
		if err != nil {
			t.Fatal(err)
		}
		for name, service := range load(t, folder).AllServices() {
			for _, volume := range service.Volumes {
				if volume.Type == "bind" && (volume.Bind == nil || volume.Bind.SELinux != "z") {
					t.Errorf("%s mounts %s without z", name, volume.Source)
				}
			}
		}
	}
}
