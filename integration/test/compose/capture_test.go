//go:build integration

package compose_test

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The app of this project has no key that docker-compose 1.x would have to remove. Its tests know nothing of a sidecar.
const capturedProject = `services:
  shop: { image: "${PROBE_IMAGE}", command: [serve, ":3000"] }
  tests: { image: "${PROBE_IMAGE}", command: [ask, "shop:3000"], dns: [127.0.0.1], depends_on: [shop] }
networks:
  default: { enable_ipv6: true, ipam: { config: [{ subnet: "%s" }] } }`

// tellsTheApp is a script whose work the probe reports.
const tellsTheApp = `function route(req) {
  return req.listener === 'in' ? { cluster: 'app', requestHeaders: { 'X-Seen': 'in ' + req.ip } } : null;
}`

func TestCapturedCallersPassTheScriptAndNoRestartLetsThemBypassIt(t *testing.T) {
	parallel(t)
	for name, form := range map[string]struct {
		tool  []string
		flags []string
	}{
		"installed":           {bench.compose, []string{"--compose-v1"}},
		"pinned and outbound": {bench.pinnedCompose(t), []string{"--compose-v2", "--outbound"}},
	} {
		t.Run(name, func(t *testing.T) {
			parallel(t)
			e := newProbeProject(t, form.tool, fmt.Sprintf(capturedProject, fmt.Sprintf("fd61:%x:%x::/64", uint16(os.Getpid()), bench.projects.Add(1))))
			e.init(append([]string{"--compose", "shop:3000", "--capture"}, form.flags...)...)
			e.write("outrider/shop/scripts/route.js", tellsTheApp)
			e.compose(nil, "up", "--detach", "shop")
			e.expectOnlyTheHolderToHaveHadACapability()
			for _, field := range []string{"IPAddress", "GlobalIPv6Address"} {
				e.expectEveryProtocolToPassTheScript(field)
			}
			e.restartEverything()

			e.write("outrider/shop/scripts/route.js", "function route() { return { respond: { status: 418 } }; }")
			e.compose(nil, "exec", "-T", "shop-outrider", "/outrider", "reload", "--force")
			if text, err := e.try(nil, "up", "--exit-code-from", "tests", "tests"); err == nil || !strings.Contains(text, "status 418") {
				t.Errorf("a rule does not turn the tests red: %v\n%s", err, text)
			}
		})
	}
}

func (e *example) expectOnlyTheHolderToHaveHadACapability() {
	e.t.Helper()
	for service, want := range map[string]bool{"shop-network": true, "shop": false, "shop-outrider": false} {
		if added := inspect(e.t, e.container(service), "{{.HostConfig.CapAdd}}"); strings.Contains(added, "NET_ADMIN") != want {
			e.t.Errorf("%s gets %s", service, added)
		}
	}
	status, err := try("docker", "run", "--rm", "--network", "none", "--pid", "container:"+e.container("shop-network"), shellImage(e.t),
		"sh", "-c", `while read -r key value; do echo "$key$value"; done </proc/1/status`)
	if !strings.Contains(status, "CapPrm:0000000000000000") {
		e.t.Errorf("the holder keeps a capability: %v\n%s", err, status)
	}
}

// expectEveryProtocolToPassTheScript calls the app from another container, at the address in this field of docker inspect.
func (e *example) expectEveryProtocolToPassTheScript(field string) {
	e.t.Helper()
	addressOf := func(container string) netip.Addr {
		return netip.MustParseAddr(inspect(e.t, container, "{{range .NetworkSettings.Networks}}{{."+field+"}}{{end}}"))
	}
	caller := e.probe("serve", ":1")
	text, err := try("docker", "exec", caller, "/probe", "ask", netip.AddrPortFrom(addressOf(e.container("shop-network")), 3000).String())
	if want := fmt.Sprintf("http in %s\nwebsocket in %[1]s\ngrpc in %[1]s\n", addressOf(caller)); text != want {
		e.t.Errorf("got %q, want %q: %v", text, want, err)
	}
}

// restartEverything stops and restarts each container and all of them, while a client calls the app without a pause.
func (e *example) restartEverything() {
	e.t.Helper()
	client := e.probe("watch", "shop:3000")
	docker := func(verb, service string) {
		e.t.Helper()
		if _, err := try("docker", verb, e.container(service)); err != nil {
			e.t.Fatal(err)
		}
	}
	awaitResult(e.t, client, "in ")
	for _, service := range []string{"shop-outrider", "shop"} {
		docker("kill", service)
		awaitResult(e.t, client, "refused")
		docker("start", service)
		awaitResult(e.t, client, "in ")
	}
	docker("restart", "shop-network")
	docker("restart", "shop")
	awaitResult(e.t, client, "refused")
	docker("restart", "shop-outrider")
	awaitResult(e.t, client, "in ")

	text, err := e.try(nil, "restart", "shop-network", "shop-outrider", "shop")
	if strings.Contains(e.read("compose.override.yaml"), "restart: true") {
		if err != nil {
			e.t.Fatalf("restart: %v\n%s", err, text)
		}
	} else { // without that key, the containers restart in any order
		e.compose(nil, "stop")
		e.compose(nil, "up", "--detach", "shop")
	}
	eventually(e.t, "the app answers again", func() bool { return runs("docker", "exec", client, "/probe", "ask", "shop:3000") })
	if results, err := try("docker", "logs", client); err != nil || strings.Contains(results, "bypass") {
		e.t.Errorf("the client has seen: %v\n%s", err, results)
	}
}

func TestTheRedirectCutsOffAConnectionThatIsOlder(t *testing.T) {
	parallel(t)
	e := newProbeProject(t, bench.pinnedCompose(t), `services: { shop: { image: "${PROBE_IMAGE}", command: [serve, ":3000"] } }`)
	e.compose(nil, "up", "--detach")
	client := e.probe("keep", "shop:3000")
	awaitResult(t, client, "bypass")
	joined := []string{"--network", "container:" + e.container("shop"), "--user", "0"}
	_, err := try("docker", append(append([]string{"run", "--rm", "--cap-add", "NET_ADMIN"}, joined...), bench.outrider, "hold", "--check")...)
	if err == nil || !strings.Contains(err.Error(), "no port is redirected") {
		t.Errorf("the check without a rule: %v", err)
	}
	runContainer(t, append(joined, "--cap-add", "NET_ADMIN", bench.outrider, "hold", "--redirect", "3000:6185")...)
	awaitResult(t, client, "refused")
}

func TestAHolderThatCannotRedirectSaysWhyAndWhatToUseInstead(t *testing.T) {
	parallel(t)
	_, err := try("docker", "run", "--rm", "--network", "none", "--user", "0", bench.outrider, "hold", "--redirect", "3000:6185")
	for _, want := range []string{"capability NET_ADMIN", "--capture=false", "port 6187"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want an error with %q, got %v", want, err)
		}
	}
}

// newProbeProject writes a compose file, in which PROBE_IMAGE runs the command in the folder probe.
func newProbeProject(t *testing.T, compose []string, text string) *example {
	t.Helper()
	e := newProject(t, compose, text)
	e.env = append(e.env, "PROBE_IMAGE="+probeImage(t))
	return e
}

// probeImage builds the image of the probe, once.
func probeImage(t *testing.T) string {
	t.Helper()
	bench.building.Lock()
	defer bench.building.Unlock()
	image := fmt.Sprintf("%s%d:probe", marked, os.Getpid())
	if runs("docker", "image", "inspect", image) {
		return image
	}
	folder := t.TempDir()
	build := exec.Command("go", "build", "-ldflags=-w", "-buildvcs=false", "-o", filepath.Join(folder, "probe"), "./probe")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	place(t, folder, "Dockerfile", "FROM scratch\nCOPY probe /\nENTRYPOINT [\"/probe\"]\n")
	if _, err := try("docker", "build", "--quiet", "--tag", image, folder); err != nil {
		t.Fatal(err)
	}
	return image
}

// probe starts a probe in the project's network, and returns its container. Compose does not know of it.
func (e *example) probe(arguments ...string) string {
	e.t.Helper()
	return runContainer(e.t, append([]string{"--network", e.project + "_default", "--dns", "127.0.0.1", probeImage(e.t)}, arguments...)...)
}

// awaitResult waits until the latest result of a probe that watches begins with a text.
func awaitResult(t *testing.T, probe, want string) {
	t.Helper()
	var results string
	if !soon(func() bool {
		results, _ = try("docker", "logs", probe)
		return strings.HasPrefix(tail(results, 1), want)
	}) {
		t.Fatalf("the probe does not get %q:\n%s", want, results)
	}
}
