//go:build integration && linux

package compose_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestARollbackOutlastsRestartsAndNewContainersOfAnyUser(t *testing.T) {
	parallel(t)
	for name, c := range map[string]struct {
		form                          []string
		sidecar, program, owner, port string
	}{
		"separate":      {nil, "shop-outrider", "/outrider", "shop-network", "6187"},
		"one container": {[]string{"--", "sh", "-c", "exec /app -serve :$PORT"}, "shop", "/outrider/outrider", "shop", "8080"},
	} {
		t.Run(name, func(t *testing.T) {
			parallel(t)
			e := newProject(t, bench.pinnedCompose(t), `services:
  shop: { image: "${SHELL_IMAGE}", dns: [127.0.0.1], ports: ["127.0.0.1:0:8080"], user: "1234", read_only: true }`)
			e.init(append([]string{"--compose-v2", "--compose", "shop:8080"}, c.form...)...)
			e.compose(nil, "up", "--detach")
			e.awaitApp(c.owner, c.port)
			e.write("outrider/shop/scripts/route.js", "export default defineRoute(() => ({ respond: { status: 410 } }));")
			url := e.published(c.owner, c.port)
			eventually(t, "the edit is active", func() bool { return ask(url).status == http.StatusGone })
			if text, err := e.try(nil, "exec", "-T", c.sidecar, c.program, "rollback"); err != nil || strings.Contains(text, "restart") {
				t.Fatalf("rollback: %v\n%s", err, text)
			}
			e.compose(nil, "run", "--rm", "--no-deps", "-T", "--user", "0", "shop", "sh", "-c", ":")
			e.compose(nil, "restart", c.sidecar)
			e.awaitApp(c.owner, c.port)
			e.compose(nil, "up", "--detach", "--no-deps", "--force-recreate", c.sidecar)
			e.awaitApp(c.owner, c.port)
		})
	}
}

func TestTheCommandOfTheGuideUpdatesTheSidecarAndLeavesTheAppRunning(t *testing.T) {
	parallel(t)
	const update = "docker compose up -d --no-deps shop-outrider"
	if !strings.Contains(readSource(t, "docs/guides/compose.md"), update+"\n") {
		t.Fatalf("the guide lacks %s", update)
	}
	e := newProject(t, bench.pinnedCompose(t), `services:
  shop: { image: "${SHELL_IMAGE}", dns: [127.0.0.1], command: [/app, -serve, ":3000"], ports: ["127.0.0.1:0:3000"] }`)
	shell := e.shell()
	attach, _ := commandsOfTheGuide(t)
	if text, err := shell(attach + "outrider init --check"); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	e.files = append(e.files, "compose.override.yaml")
	const state = "{{.Id}} {{.State.StartedAt}}"
	app, sidecar := inspect(t, e.container("shop"), state), inspect(t, e.container("shop-outrider"), state)
	if text, err := shell("outrider image | docker build --label release=next -t outrider -\n" + update); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	e.awaitApp("shop-network", "6187")
	if inspect(t, e.container("shop"), state) != app || inspect(t, e.container("shop-outrider"), state) == sidecar {
		t.Error("want the same app, and a new sidecar")
	}
}
