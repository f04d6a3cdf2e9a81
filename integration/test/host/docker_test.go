//go:build integration && linux

package host

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDockerChecksAPairOftenOnlyDuringItsStart(t *testing.T) {
	const pair = "shop-shop-network-1 shop-shop-outrider-1"
	p := newShopProject(t, "root", "docker build")
	printed := p.sh(t, "outrider init --compose shop:3000 --capture")
	// An emulated check can take longer than the 3 s that the image allows.
	write(t, p.folder+"/slow.yaml", "services: { shop-outrider: { healthcheck: { timeout: 30s } } }")
	write(t, p.folder+"/.env", "COMPOSE_FILE=compose.yaml:compose.override.yaml:slow.yaml")
	p.follow(t, printed, "next:")
	p.compose(t, "up --wait shop")
	p.awaitShop(t)

	t.Run("an idle container gets at most one check in 30 s", func(t *testing.T) {
		if checks := dockerChecksWithin(t, 29*time.Second); len(checks) > 2 {
			t.Errorf("%d checks: %v", len(checks), checks)
		}
	})
	t.Run("up --wait works 35 s after unpause", func(t *testing.T) {
		sh(t, "docker pause "+pair+"; docker unpause "+pair)
		t.Log("checked:", dockerChecksWithin(t, 35*time.Second))
		p.compose(t, "up --wait shop")
	})
	t.Run("up --wait does not wait for the interval after a restart", func(t *testing.T) {
		p.compose(t, "restart shop-outrider")
		p.compose(t, "up --wait --wait-timeout 25 shop")
		p.awaitShop(t)
	})
	t.Run("up --wait does not wait for the start period if the configuration is invalid", func(t *testing.T) {
		p.compose(t, "stop shop-outrider")
		p.sh(t, "echo 'no_such_key: 1' >>outrider/shop/outrider.yaml")
		output, err := try(p.asUser("docker compose up --wait --wait-timeout 25 shop"))
		if err == nil || !strings.Contains(output, "shop-outrider-1 is unhealthy") {
			t.Errorf("want an unhealthy sidecar, and no timeout: %v\n%s", err, output)
		}
	})
}

// dockerChecksWithin watches Docker for a time, and returns the container of each health check that it starts.
func dockerChecksWithin(t *testing.T, d time.Duration) []string {
	t.Helper()
	now := time.Now()
	return strings.Fields(sh(t, fmt.Sprintf("docker events --filter event=exec_create --format '{{.Actor.Attributes.name}}' --since %s --until %s",
		now.Format(time.RFC3339Nano), now.Add(d).Format(time.RFC3339Nano))))
}
