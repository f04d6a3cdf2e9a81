//go:build integration

package compose_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// With docker-compose 1.x, shop owns its network because of the link to it, and admin does not.
func TestAttachedSidecarsKeepLinksAndShareHealthWithTheFlagGossip(t *testing.T) {
	parallel(t)
	for version, tool := range map[string][]string{"v1": bench.compose, "v2": bench.pinnedCompose(t)} {
		t.Run(version, func(t *testing.T) {
			parallel(t)
			e := newProject(t, tool, `services:
  shop: { image: "${SHELL_IMAGE}" }
  tests: { image: "${SHELL_IMAGE}", dns: [127.0.0.1], links: [shop, admin], profiles: [tests] }
  admin: { image: "${SHELL_IMAGE}", container_name: "${ADMIN_NAME}" }
  orders: { image: "${SHELL_IMAGE}" }`)
			e.env = append(e.env, "SHOP_SIDECAR_PORT=0", "ADMIN_DASHBOARD_PORT=0", "ADMIN_NAME="+e.project+"-named")
			e.compose(nil, "up", "--detach", "orders")
			orders := inspect(t, e.container("orders"), "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}") + ":8080"
			e.init("--compose-"+version, "--compose", "shop:8080", "--compose", "admin:8080", "--gossip")
			for service, interval := range map[string]string{"shop": "200ms", "admin": "1h"} {
				file := "outrider/" + service + "/outrider.yaml"
				e.write(file, e.read(file)+fmt.Sprintf("clusters: { orders: { backends: [%q], check: { interval: %s } } }\n", orders, interval))
			}
			e.compose(nil, "up", "--detach")
			for _, sidecar := range []string{"shop-outrider", "admin-outrider"} {
				eventually(t, sidecar+" has a peer, and a backend that is up", func() bool {
					var known struct{ Peers []struct{} }
					return e.inquire(sidecar, "peers", &known) && len(known.Peers) == 1 && e.stateOf(sidecar, orders) == "up"
				})
			}
			e.compose(nil, "run", "--rm", "-T", "tests", "sh", "-c", "/app -await http://shop:6187/ && /app -await http://admin:6187/")
			if log, err := e.try(nil, "logs", "shop-outrider"); err != nil || strings.Contains(log, "chmod") {
				t.Errorf("the sidecar objects to the key that init has made: %v\n%s", err, log)
			}
			e.compose(nil, "kill", "orders")
			eventually(t, "the sidecar that does not check learns of it", func() bool {
				state := e.stateOf("admin-outrider", orders)
				return state == "suspect" || state == "down"
			})
		})
	}
}

// inquire runs a command with --json in the container of a sidecar, and reports whether it has an answer.
func (e *example) inquire(sidecar, command string, answer any) bool {
	text, err := try("docker", "exec", e.container(sidecar), "/outrider", command, "--json")
	return err == nil && json.Unmarshal([]byte(text), answer) == nil
}

// stateOf returns the state of a backend of the cluster orders; "" if the sidecar does not tell.
func (e *example) stateOf(sidecar, backend string) string {
	var v view
	e.inquire(sidecar, "status", &v)
	return v.states()["orders "+backend]
}
