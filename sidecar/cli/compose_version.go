package cli

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// A composeTool is the compose of this machine.
type composeTool struct {
	command string // docker compose, or docker-compose
	version string // "" if there is none
}

// findCompose returns the compose that a user of this machine would call.
func findCompose(ctx context.Context) composeTool {
	ctx, stop := context.WithTimeout(ctx, time.Minute) // docker-compose 1.x starts slowly on a busy machine
	defer stop()
	for _, command := range []string{"docker compose", "docker-compose"} {
		words := append(strings.Fields(command), "version", "--short")
		text, err := exec.CommandContext(ctx, words[0], words[1:]...).Output()
		if version := strings.TrimSpace(string(text)); err == nil && version != "" {
			return composeTool{command, version}
		}
	}
	return composeTool{command: "docker compose"}
}

// fileNames returns the names of the compose files that it looks for, in its order.
func (c composeTool) fileNames() []string {
	if c.version == "1" || strings.HasPrefix(c.version, "1.") {
		return []string{"docker-compose.yml", "docker-compose.yaml", "compose.yml", "compose.yaml"}
	}
	return []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}
}

// removesKeys reports whether an override file can remove keys (!reset), which compose reads
// since 2.24.4.
func (c composeTool) removesKeys() bool { return !c.isBefore(2, 24, 4) }

// isBefore reports whether it is older than a release. One without a number, such as "dev", counts as current.
func (c composeTool) isBefore(release ...int) bool {
	version := make([]int, 3)
	n, _ := fmt.Sscanf(strings.TrimPrefix(c.version, "v"), "%d.%d.%d", &version[0], &version[1], &version[2]) // what is missing is 0
	return n > 0 && slices.Compare(version, release) < 0
}
