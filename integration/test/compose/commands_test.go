//go:build integration

package compose_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEverydayCommandsWorkWithASeparateSidecar(t *testing.T) {
	parallel(t)
	e := newProject(t, bench.pinnedCompose(t), `services:
  shop: { image: "${SHELL_IMAGE}", dns: [127.0.0.1], ports: ["127.0.0.1:0:8080", "127.0.0.1:0:9000"] }`)
	e.init("--compose-v2", "--compose", "shop:8080")
	e.compose(nil, "up", "--detach", "shop")
	e.awaitApp("shop-network", "6187")
	e.compose(nil, "up", "--wait")
	e.runsAJob("shop")
	if address, err := e.try(nil, "port", "shop-network", "6187"); err != nil || !ask("http://"+strings.TrimSpace(address)).fine() {
		t.Errorf("port: %v\n%s", err, address)
	}
	e.compose(nil, "run", "--rm", "--no-deps", "-T", "shop", "/app", "-await", "http://shop:6187/")
	e.servesFromAOneOffContainer()

	started := inspect(t, e.container("shop"), "{{.State.Status}} {{.State.StartedAt}}")
	e.compose(nil, "restart", "shop-outrider")
	e.compose(nil, "up", "--detach", "--force-recreate", "shop-outrider")
	e.awaitApp("shop-network", "6187")
	if now := inspect(t, e.container("shop"), "{{.State.Status}} {{.State.StartedAt}}"); now != started {
		t.Errorf("a new sidecar has changed the app from %q to %q", started, now)
	}
}

func TestEverydayCommandsWorkInOneContainer(t *testing.T) {
	parallel(t)
	e := newProject(t, bench.pinnedCompose(t), `services:
  shop: { image: "${SHELL_IMAGE}", dns: [127.0.0.1], ports: ["127.0.0.1:0:8080"] }`)
	e.init("--compose-v2", "--compose", "shop:8080", "--", "sh", "-c", "exec /app -serve :$PORT")
	e.compose(nil, "up", "outrider-program", "outrider-state")
	e.runsAJob("shop")
	e.compose(nil, "up", "--wait")
	e.awaitApp("shop", "8080")
	e.compose(nil, "up", "--detach", "--no-deps", "--scale", "shop=2", "shop")
}

// The tutorial's test has the same form with the pinned Compose.
func TestServicesWorkWithMountsOnVarRunAndWithoutAnOptionalOne(t *testing.T) {
	parallel(t)
	e := newProject(t, bench.compose, `services:
  shop: { image: "${SHELL_IMAGE}", dns: [127.0.0.1], ports: ["127.0.0.1:0:8080"], read_only: true, tmpfs: [/var/run] }
  tips: { image: "${SHELL_IMAGE}", dns: [127.0.0.1], command: [/app, -serve, ":9000"], profiles: [extras], volumes: ["./run:/var/run:ro"] }`)
	e.write("run/empty", "")
	e.init("--services", "--compose", "shop:8080", "--compose", "tips:9000")
	e.compose(nil, "up", "--detach")
	e.awaitApp("shop", "8080")
	tipsAnswers := func(status int) func() bool {
		return func() bool {
			var c called
			return json.Unmarshal([]byte(ask(e.published("shop", "8080")+"/call?url=http://tips:9000/").body), &c) == nil && c.Status == status
		}
	}
	eventually(t, "a call fails before the app gives up on it", tipsAnswers(http.StatusServiceUnavailable))
	e.compose(nil, "--profile", "extras", "up", "--detach", "--no-deps", "tips")
	eventually(t, "the optional service gets calls", tipsAnswers(http.StatusOK))
	e.compose(nil, "--profile", "extras", "down", "--timeout", "0")
}

// newProject writes a compose file, in which SHELL_IMAGE is that of [shellImage].
func newProject(t *testing.T, compose []string, text string) *example {
	t.Helper()
	e := emptyExample(t)
	e.tool, e.files, e.env = compose, []string{"compose.yaml"}, []string{"SHELL_IMAGE=" + shellImage(t), "SHOP_DASHBOARD_PORT=0"}
	e.write("compose.yaml", text)
	return e
}

// shellImage builds an image with the sample app and a shell, once. As in Debian and Alpine, /var/run is a link.
func shellImage(t *testing.T) string {
	t.Helper()
	base := imageOf(t, "/bin/sh", "SH_IMAGE")
	bench.building.Lock()
	defer bench.building.Unlock()
	image := fmt.Sprintf("%s%d:shell", marked, os.Getpid())
	if runs("docker", "image", "inspect", image) {
		return image
	}
	folder := t.TempDir()
	place(t, folder, "Dockerfile", fmt.Sprintf("FROM %s\nCOPY --from=%s /app /app\nCOPY . /\nCMD [\"/app\"]\n", base, bench.app))
	err := errors.Join(os.Mkdir(filepath.Join(folder, "run"), 0o755), os.Mkdir(filepath.Join(folder, "var"), 0o755), os.Symlink("/run", filepath.Join(folder, "var/run")))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := try("docker", "build", "--quiet", "--tag", image, folder); err != nil {
		t.Fatal(err)
	}
	return image
}

func (e *example) awaitApp(service, port string) {
	e.t.Helper()
	url := e.published(service, port)
	eventually(e.t, "the app answers", func() bool { a := ask(url); return a.fine() && a.app == "app" })
}

func (e *example) runsAJob(service string) {
	e.t.Helper()
	if text, err := e.try(nil, "run", "--rm", "--no-deps", "-T", service, "sh", "-c", "echo job $((6*7))"); err != nil || !strings.Contains(text, "job 42") {
		e.t.Errorf("run --no-deps: %v\n%s", err, text)
	}
}

// servesFromAOneOffContainer does what `run -p` would do, with a port that the project lists.
func (e *example) servesFromAOneOffContainer() {
	e.t.Helper()
	name := e.project + "-one-off"
	e.compose(nil, "run", "--detach", "--no-deps", "--name", name, "shop", "/app", "-serve", ":9000", "-control", ":9001")
	defer runs("docker", "rm", "--force", name)
	e.awaitApp("shop-network", "9000")
}
