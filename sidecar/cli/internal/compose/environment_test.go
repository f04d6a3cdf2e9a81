package compose

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestEnvFilesAreReadNextToTheFileThatNamesThem(t *testing.T) {
	t.Parallel()
	_, result := attachServices(t, map[string]string{
		"compose.yaml":  shop("    env_file: [{ path: optional.env, required: false }, missing.env]\n  front: { extends: { file: lib/base.yaml, service: base } }"),
		"lib/base.yaml": "services: { base: { env_file: base.env } }",
		"lib/base.env":  "HOST=shop\nAPI=http://${HOST}:80/",
	}, Options{}, Target{"shop", 80})
	expectLines(t, result.Bypass, "calls of front to shop")
	expectLines(t, result.Notes, "missing.env were not taken into account")
	if strings.Contains(sprint(result.Notes), "optional.env") {
		t.Errorf("notes: %q", result.Notes)
	}
}

func TestProxyVariablesOfAnEnvFileOrImageAreKeptOrNamed(t *testing.T) {
	t.Parallel()
	folder := folderWith(t, map[string]string{".env": "http_proxy=http://ann:hunter2@corp", "shop.env": "no_proxy=db\nhttps_proxy=http://bob:hunter2@corp"})
	o := withOutbound(false)
	o.Inspect = images(Image{Env: []string{"JAVA_TOOL_OPTIONS=-Xmx1g @more", "HTTP_PROXY=eve:hunter2@corp:3128"}})
	result, err := Make(filepath.Join(folder, "compose.yaml"), []byte(shop("    env_file: [.env, shop.env]")), []Target{{"shop", 80}}, o)
	services := servicesOf(t, result, err)
	app := services.section("shop").section("environment")
	if !strings.Contains(textOf(app.get("no_proxy")), ",db") || !strings.HasPrefix(textOf(app.get("JAVA_TOOL_OPTIONS")), "-Xmx1g @more ") ||
		services.get("shop-outrider", "environment", "http_proxy") != "${http_proxy:-}" || strings.Contains(string(result.Text), "hunter2") {
		t.Error(string(result.Text))
	}
	expectLines(t, result.Notes, "replaces https_proxy, which shop gets from")
}

func TestAVariableWithADefaultStaysWholeInNoProxy(t *testing.T) {
	t.Parallel()
	services, _ := override(t, shop("    environment: { no_proxy: '${a:-db,cache}', NO_PROXY: '${b:-db, cache}' }"), withOutbound(false), Target{"shop", 80})
	app := sprint(services["shop"]["environment"])
	if strings.Count(app, ",${a:-db,cache},${b:-db, cache}") != 2 || strings.Count(app, "${") != 4 || !strings.Contains(app, "|cache") {
		t.Error(app)
	}
}

func TestTheHealthCheckDecidesWhenAReplicaIsReady(t *testing.T) {
	t.Parallel()
	image := Image{Cmd: []string{"serve"}, HealthTest: []string{"CMD-SHELL", "ping $HOST"}}
	for keys, want := range map[string]string{
		"":                              `["/bin/sh", "-c", "ping $$HOST"]`,
		"healthcheck: { interval: 1s }": `["/bin/sh", "-c", "ping $$HOST"]`,
		`healthcheck: { test: 'curl "${WORD}" || exit 1' }`:             `["/bin/sh", "-c", "curl \"${WORD}\" || exit 1"]`,
		"healthcheck: { test: [CMD, check, 80] }":                       `["check", "80"]`,
		"healthcheck: { test: [CMD, check, '${QUOTE}'] }":               "",
		"healthcheck: { test: [CMD, /outrider/outrider, healthcheck] }": "",
		"healthcheck: { test: [NONE] }":                                 "",
		"healthcheck: { disable: true }":                                "",
	} {
		services, result := attachServices(t, shopWith(keys), Options{Inspect: images(image), Variables: Variables{"WORD": "a", "QUOTE": `a", "b`}}, Target{"shop", 80})
		if got := textOf(services.get("shop", "environment", "OUTRIDER_APP__READY")); got != want {
			t.Errorf("%s: %s, want %s", keys, got, want)
		}
		if strings.Contains(keys, "QUOTE") {
			expectLines(t, result.Notes, "does not wait for its health check")
		}
	}
}

func TestAHealthCheckThatKillsIsLeftToDocker(t *testing.T) {
	t.Parallel()
	for check, kills := range map[string]bool{
		"curl -f localhost || kill 1":                                  true,
		"check||/bin/kill -9 1":                                        true,
		"check || bash -c 'kill -s 15 -1 && (sleep 10; kill -s 9 -1)'": true,
		"check || pkill node":                                          true,
		"check || killall5":                                            true,
		"kill -0 7 || kill 1":                                          true,
		"kill -0 $(cat app.pid)":                                       false,
		"timeout --kill-after 1 2 curl localhost/skill || exit 1":      false,
	} {
		o := Options{Inspect: images(Image{Cmd: []string{"serve"}, HealthTest: []string{"CMD-SHELL", check}})}
		services, result := attachServices(t, shopWith(""), o, Target{"shop", 80})
		ready := services.get("shop", "environment", "OUTRIDER_APP__READY")
		if (ready == nil) != kills || strings.Contains(sprint(result.Notes), "only Docker runs it") != kills {
			t.Errorf("%s: app.ready %v, notes %q", check, ready, result.Notes)
		}
	}
}

func TestAnEmptyAppReadyLeavesTheHealthCheckToDocker(t *testing.T) {
	t.Parallel()
	o := Options{Earlier: Earlier{Configs: map[string]EarlierConfig{"shop": {Text: []byte("app: { ready: [] }"), Stays: true}}}}
	services, _ := attachServices(t, shopWith("healthcheck: { test: check.sh }"), o, Target{"shop", 80})
	if ready := services.get("shop", "environment", "OUTRIDER_APP__READY"); ready != nil {
		t.Errorf("app.ready: %v", ready)
	}
}

func TestUnusedTimeoutOfAHealthCheckIsNamed(t *testing.T) {
	t.Parallel()
	project := shopWith("healthcheck: { test: [CMD, check], timeout: 2s }")
	_, result := attachServices(t, project, Options{Inspect: images(Image{Cmd: []string{"serve"}})}, Target{"shop", 80})
	expectComments(t, result, "does not use the health check's timeout")
}

func TestATightMemoryLimitIsNamed(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"mem_limit: 64m":      "raise it to 96m",
		"mem_limit: 20971520": "raise it to 52m",
		"deploy: { resources: { limits: { memory: 0.125GB } } }": "raise it to 160m",
		"mem_limit: 1g": "",
		"":              "",
	} {
		_, result := attachServices(t, shopWith(keys), Options{}, Target{"shop", 80})
		if notes := sprint(result.Notes); !strings.Contains(notes, want) || strings.Contains(notes, "memory") != (want != "") {
			t.Errorf("%s: %s, want %q", keys, notes, want)
		}
	}
}

func TestTwoProjectsPublishDifferentPorts(t *testing.T) {
	t.Parallel()
	published := map[string]bool{}
	for _, name := range []string{"blog", "store"} {
		text := "name: " + name + "\n" + shop("    ports: [80]")
		services, result := override(t, text, Options{Legacy: true, ShareHost: true}, Target{"shop", 80})
		for _, port := range services["shop"]["ports"].([]any) {
			b := new(service).bindings(port)[0]
			if published[b.published] {
				t.Errorf("%s publishes %s too", name, b.published)
			}
			published[b.published] = true
			if chosen := (&service{Variables: Variables{"SHOP_DASHBOARD_PORT": "1", "SHOP_SIDECAR_PORT": "1"}}).bindings(port)[0]; chosen.published != "1" {
				t.Errorf("no variable changes %s", port)
			}
		}
		expectComments(t, result, "SHOP_DASHBOARD_PORT, SHOP_SIDECAR_PORT")
	}
}
