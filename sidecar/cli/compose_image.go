package cli

import (
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"strings"
	"time"

	"outrider/sidecar/cli/compose"
)

// inspectImage asks docker for the settings of an image on this machine.
func inspectImage(ctx context.Context, name string) (image compose.Image, err error) {
	ctx, stop := context.WithTimeout(ctx, 30*time.Second)
	defer stop()
	text, err := exec.CommandContext(ctx, "docker", "image", "inspect", "--format", "{{json .Config}}", "--", name).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		said := strings.TrimSpace(string(exit.Stderr))
		if lower := strings.ToLower(said); strings.Contains(lower, "no such image") || strings.Contains(lower, "image not known") { // Podman's words
			return image, compose.ErrNoImage
		}
		return image, errors.New(said)
	}
	if err != nil {
		return image, err
	}
	var check struct{ Healthcheck struct{ Test []string } }
	err = errors.Join(json.Unmarshal(text, &image), json.Unmarshal(text, &check))
	image.HealthTest = check.Healthcheck.Test
	return image, err
}
