package cli

import (
	"fmt"
	"os"
	"strings"

	"go.yaml.in/yaml/v3"

	"outrider/sidecar/cli/compose"
)

// orEarlier returns the value of a flag if it was given, and else the setting of an earlier run.
func orEarlier(flag *bool, earlier bool) bool {
	if flag == nil {
		return earlier
	}
	return *flag
}

// earlierService is a service in the override file that init replaces.
type earlierService struct{ Command, Environment any }

// earlierServices returns none if there is no such file, or if it is not valid.
func (p composeProject) earlierServices() map[string]earlierService {
	var earlier struct{ Services map[string]earlierService }
	if text, err := os.ReadFile(p.output); err == nil {
		_ = yaml.Unmarshal(text, &earlier)
	}
	return earlier.Services
}

// wasCaptured reports whether the earlier override file redirects the port of a service.
func (p composeProject) wasCaptured(t compose.Target) bool {
	return strings.Contains(fmt.Sprint(p.earlierServices()[t.Holder()].Command), "--redirect")
}

// hadGossip reports whether the earlier override file was written with --gossip.
func (p composeProject) hadGossip() bool {
	for _, s := range p.earlierServices() {
		if variables, _ := s.Environment.(map[string]any); variables["OUTRIDER_GOSSIP__SECRET_FILE"] == "/outrider-key/gossip.key" {
			return true
		}
	}
	return false
}
