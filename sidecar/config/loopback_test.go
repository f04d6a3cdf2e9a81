package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestDefaultPortsAreNoMoreOpenThanTheSidecarNeeds(t *testing.T) {
	const outbound, local, localStatus = "outbound: on\n", "127.0.0.1:6188", "127.0.0.1:6190"
	for name, row := range map[string]struct{ yaml, variable, listen, status string }{
		"no outbound":              {"", "", ":6188", ":6190"},
		"only calls":               {outbound, "", local, localStatus},
		"a script for the calls":   {"outbound: { script: true }\nscript: { file: route.js }\n", "", local, localStatus},
		"a script for visitors":    {outbound + "script: { file: route.js }\n", "", ":6188", ":6190"},
		"an app":                   {outbound + "app: 127.0.0.1:3000\n", "", ":6188", ":6190"},
		"a default cluster":        {outbound + "default_cluster: one\n", "", ":6188", ":6190"},
		"a written address":        {outbound, "OUTRIDER_LISTEN=:6188", ":6188", ":6190"},
		"behind a web server":      {"listen: localhost:8080\n", "", "localhost:8080", localStatus},
		"a written status address": {outbound, "OUTRIDER_STATUS__LISTEN=:6190", local, ":6190"},
		"a pod":                    {outbound, "KUBERNETES_SERVICE_HOST=10.0.0.1", local, ":6190"},
	} {
		t.Run(name, func(t *testing.T) {
			files := projectWith(row.yaml + clusterOne(""))
			if strings.Contains(row.yaml, "route.js") {
				files = projectWith(row.yaml+clusterOne(""), "route.js")
			}
			c, err := Load(Source{Env: []string{row.variable}, Files: files})
			if err != nil {
				t.Fatal(err)
			}
			if c.Listen[0].Address != row.listen || c.Status.Listen != row.status {
				t.Errorf("listen is %s, and status.listen is %s", c.Listen[0].Address, c.Status.Listen)
			}
		})
	}
}

func TestListenVariableChangesOnlyTheAddress(t *testing.T) {
	load := func(listeners, value string) (*Config, error) {
		return Load(Source{Env: []string{"OUTRIDER_LISTEN=" + value}, Files: projectWith("listen: [" + listeners + "]\n" + clusterOne(""))})
	}
	const limited = `{ name: web, address: ":80", max_body: 1KiB }`
	if c, err := load(limited, ":81"); err != nil || c.Listen[0].Address != ":81" || c.Listen[0].Name != "web" || c.Listen[0].MaxBody != 1024 {
		t.Errorf("got %+v, %v", c, err)
	}
	for listeners, fault := range map[string]string{limited + `, { address: ":90" }`: "there are 2 listeners", `{ address: ":80", cluster: one }`: "would skip the script"} {
		if _, err := load(listeners, ":81"); !strings.Contains(fmt.Sprint(err), fault) {
			t.Errorf("with %s: %v", listeners, err)
		}
		c, err := load(listeners, `[{ address: ":81" }]`)
		report{}.check(t, c, err)
	}
}

func TestOnlyABackendThatReachesAListenerIsALoop(t *testing.T) {
	for addresses, loops := range map[[2]string]bool{
		{"127.0.0.2", "127.0.0.1"}: false, {"[::1]", "127.0.0.1"}: false, {"192.0.2.1", "127.0.0.1"}: false,
		{"127.0.0.2", "127.0.0.2"}: true, {"", "127.0.0.2"}: true, {"0.0.0.0", "127.0.0.2"}: true, {"127.0.0.1", "localhost"}: true, {"localhost", "127.0.0.1"}: true,
	} {
		_, err := Load(Source{Files: projectWith(fmt.Sprintf("listen: '%s:80'\napp: '%s:80'\n", addresses[0], addresses[1]))})
		if got := strings.Contains(fmt.Sprint(err), "would loop"); got != loops || !loops && err != nil {
			t.Errorf("a listener on %q with an app on %q: %v", addresses[0], addresses[1], err)
		}
	}
}

func TestTrustedProxiesThatCannotReachTheDefaultPortAreNoted(t *testing.T) {
	for keys, isNoted := range map[string]bool{
		"trusted_proxies: [10.0.0.0/8]":                  true,
		"trusted_proxies: [10.0.0.0/8]\nlisten: ':6188'": false,
		"trusted_proxies: [127.0.0.1]":                   false,
		"":                                               false,
	} {
		c, err := loadText("outbound: on\n" + keys + "\n" + clusterOne(""))
		if notes := strings.Join(valid(t, c, err).Notes, "\n"); strings.Contains(notes, `write listen: ":6188"`) != isNoted {
			t.Errorf("%s: %q", keys, notes)
		}
	}
}
