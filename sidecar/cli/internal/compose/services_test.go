package compose

import (
	"strings"
	"testing"
)

// images returns an Inspect for which all images are the same.
func images(image Image) func(string) (Image, error) {
	return func(string) (Image, error) { return image, nil }
}

// servicesOf returns the services of an override file.
func servicesOf(t *testing.T, result *Override, err error) mapping {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	documents, err := readDocuments("override", result.Text)
	if err != nil {
		t.Fatalf("%v in:\n%s", err, result.Text)
	}
	return documents[0].section("services")
}

func joined(value any) string { return strings.Join(scalars(value), "|") }

func TestTheAppStartsAsItDidWithoutASidecar(t *testing.T) {
	const sidecar = "/outrider/outrider|run|-c|/etc/outrider/outrider.yaml|--"
	wrapped := Image{Entrypoint: []string{"entry.sh"}, Cmd: []string{"sh", "-c", "serve $HOME"}}
	for _, c := range []struct {
		image                          Image
		keys, app, entrypoint, command string
	}{
		{wrapped, "", "", sidecar + "|entry.sh", "sh|-c|serve $$HOME"},
		{wrapped, "command: serve ${TOKEN}", "", sidecar + "|entry.sh", ""},
		{wrapped, "entrypoint: [own, '${TOKEN}']", "", sidecar + "|own|${TOKEN}", ""},
		{wrapped, `entrypoint: own "${TOKEN} $$x"`, "", strings.ReplaceAll(sidecar, "|", " ") + ` own "${TOKEN} $$x"`, ""},
		{wrapped, "entrypoint: []\n    command: [serve]", "", sidecar, ""},
		{wrapped, "entrypoint: ['']\n    command: [serve]", "", sidecar, ""},
		{wrapped, "entrypoint: []", "", sidecar, "sh|-c|serve $$HOME"},
		{wrapped, "command: []", "", sidecar + "|entry.sh", "sh|-c|serve $$HOME"},
		{wrapped, "command: ''", "", sidecar + "|entry.sh", "sh|-c|serve $$HOME"},
		{Image{Entrypoint: []string{"/init"}}, "", "node app.js", sidecar, "node|app.js"},
		{Image{}, "entrypoint: /init", "", strings.ReplaceAll(sidecar, "|", " ") + " /init", ""},
		{wrapped, "", "node $PORT", sidecar + "|entry.sh", "node|$$PORT"},
		{Image{}, "entrypoint: [tini, --]", "node app.js", sidecar + "|tini|--", "node|app.js"},
		{Image{Entrypoint: []string{"/usr/bin/node"}, Cmd: []string{"a.js"}}, "", "node app.js", sidecar, "node|app.js"},
		{Image{Entrypoint: []string{"npm", "start"}}, "", "node app.js", sidecar, "node|app.js"},
	} {
		o := Options{Inspect: images(c.image), App: strings.Fields(c.app), Variables: Variables{"TOKEN": "hunter2"}}
		result, err := Inside("compose.yaml", []byte(shop("    "+c.keys)), Target{"shop", 3000}, o)
		s := servicesOf(t, result, err).section("shop")
		if joined(s.get("entrypoint")) != c.entrypoint || joined(s.get("command")) != c.command || strings.Contains(string(result.Text), "hunter2") {
			t.Errorf("%v, %q, -- %s:%s", c.image, c.keys, c.app, block(s, ""))
		}
	}
}

func TestTheAppStopsAsItDidWithoutASidecar(t *testing.T) {
	for _, c := range []struct{ image, keys, want string }{
		{"", "", "||17s"},
		{"SIGQUIT", "stop_grace_period: 3s", "SIGQUIT|SIGTERM|10s"},
		{"3", "stop_signal: int", "SIGINT|SIGTERM|17s"},
		{"", "stop_signal: ${SIGNAL:-SIGINT}", "${SIGNAL:-SIGINT}|SIGTERM|17s"},
		{"", "stop_grace_period: 1m", "||67s"},
		{"", "stop_grace_period: 1d", "||86407s"},
		{"", "stop_grace_period: ${UNSET:?}", "||17s"},
	} {
		result, err := Services("compose.yaml", []byte(shop("    "+c.keys)), []Target{{"shop", 3000}}, Options{Inspect: images(Image{Cmd: []string{"a"}, StopSignal: c.image})})
		s := servicesOf(t, result, err).section("shop")
		if got := joined(s.section("environment").without(commandVariable).without(stateVariable)) + "|" + joined(s.get("stop_signal")) + "|" + joined(s.get("stop_grace_period")); got != c.want {
			t.Errorf("%q, %q: %s, want %s", c.image, c.keys, got, c.want)
		}
	}
}

func TestAnAppThatChangesItsUserCanBeStopped(t *testing.T) {
	for keys, want := range map[string]string{
		"":                "",
		"cap_drop: [ALL]": "",
		"cap_drop: [all]\n    cap_add: [CAP_SETUID]":   "KILL",
		"cap_drop: [ALL]\n    cap_add: [SETUID, KILL]": "",
		"cap_drop: [KILL]": "KILL",
	} {
		result, err := Services("compose.yaml", []byte(shop("    "+keys)), []Target{{"shop", 3000}}, Options{Inspect: images(Image{Cmd: []string{"a"}})})
		if got := joined(servicesOf(t, result, err).get("shop", "cap_add")); got != want {
			t.Errorf("%q: cap_add %q, want %q", keys, got, want)
		}
	}
}

func TestImagesThatCannotRunBelowASidecarAreRefused(t *testing.T) {
	for entrypoint, want := range map[string]string{"/init": "only as process 1", "/outrider run --": "already runs through a sidecar"} {
		o := Options{Inspect: images(Image{Entrypoint: strings.Fields(entrypoint), Cmd: []string{"a"}})}
		if _, err := Services("compose.yaml", []byte(shop("")), []Target{{"shop", 3000}}, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", entrypoint, err, want)
		}
	}
}

func TestABuiltImageIsFoundByTheNameThatComposeGivesIt(t *testing.T) {
	named := func(name string) (Image, error) { return Image{Cmd: []string{name}}, nil }
	for underscores, want := range map[bool]string{false: "p-shop", true: "p_shop"} {
		o := Options{Legacy: true, Underscores: underscores, Inspect: named}
		result, err := Services("compose.yaml", []byte("name: p\nservices: { shop: { build: . } }"), []Target{{"shop", 3000}}, o)
		if got := joined(servicesOf(t, result, err).get("shop", "command")); got != want {
			t.Errorf("the image is %s, want %s", got, want)
		}
	}
}

func TestInOneContainerOnlyWhatIsSafeIsAdded(t *testing.T) {
	for keys, want := range map[string]string{
		"":                             "ports healthcheck",
		"healthcheck: { test: ready }": "ports",
		"deploy: { replicas: 3 }":      "healthcheck",
		"scale: ${N:-1}":               "healthcheck",
		"network_mode: host":           "healthcheck",
		"network_mode: service:orders": "healthcheck",
	} {
		result, err := Inside("compose.yaml", []byte(shop("    "+keys)), Target{"shop", 3000}, Options{App: []string{"serve"}})
		s := servicesOf(t, result, err).section("shop")
		for _, key := range []string{"ports", "healthcheck"} {
			if s.has(key) != strings.Contains(want, key) {
				t.Errorf("%q: want %s, got%s", keys, want, block(s, ""))
			}
		}
		expectLines(t, result.Notes, "if the image of shop has an ENTRYPOINT")
	}
}

func TestEveryNameOfACalledServiceLeadsToTheSidecar(t *testing.T) {
	result, err := Services("compose.yaml", []byte(`
services:
  shop: { networks: [front, back], links: ["orders:o"], ports: ["80:8000"], expose: [9000] }
  orders: { hostname: orders, container_name: "${NAME}", networks: { back: { aliases: [api, shared] }, other: { aliases: [unseen] } } }
  stock: { networks: { back: { aliases: [shared] } }, extra_hosts: { shop: 10.0.0.1 }, command: serve --port=3000, ports: ["81:3000"] }
  worker: { networks: [back], depends_on: [orders] }
networks: { front: , back: , other: }
`), []Target{{"shop", 8000}, {"orders", 3000}, {"stock", 3000}}, Options{Inspect: images(Image{Cmd: []string{"a"}}), Variables: Variables{"NAME": "n"},
		Earlier: Earlier{Override: []byte("services: { a: { extra_hosts: ['shop:127.61.0.2', 'orders:127.61.0.3', 'stock:127.61.0.4'] } }")}})
	services := servicesOf(t, result, err)
	for name, want := range map[string]string{
		"shop":   "orders:127.61.0.3|${NAME}:127.61.0.3|api:127.61.0.3|o:127.61.0.3|stock:127.61.0.4",
		"orders": "shop:127.61.0.2",
		"stock":  "",
	} {
		s := services.section(name)
		if got := joined(s.get("extra_hosts")); got != want {
			t.Errorf("%s: extra_hosts %s, want %s", name, got, want)
		}
		if got := block(s.get("networks"), ""); got != "\nback:\n  aliases:\n    - outrider" || s.has("ports") != (name == "shop") {
			t.Errorf("%s:%s", name, block(s, ""))
		}
	}
	if got := sprint(result.Sidecars[1].Calls); got != "[{shop 127.61.0.2:8000}]" {
		t.Errorf("the calls of orders: %s", got)
	}
	expectLines(t, result.Notes, "no longer reach these ports of shop by its name: 9000")
	expectComments(t, result, "ip_hash, has no effect")
	expectLines(t, result.Bypass, "calls of stock to shop, because its extra_hosts", "calls of stock to orders, because stock has port 3000 too",
		"calls of worker to orders", "shop publishes as 80:8000", "can still reach shop:8000, orders:3000, stock:3000 directly", "resolver 127.0.0.11")
}

func TestAnAliasIsNotAddedToNoProxy(t *testing.T) {
	result, err := Services("compose.yaml", []byte(shop("    links: [\"orders:o\"]\n    environment: [no_proxy=db]")), []Target{{"shop", 80}, {"orders", 81}},
		Options{Inspect: images(Image{Cmd: []string{"a"}}), Outbound: map[string]*Outbound{"shop": {}}})
	if got := servicesOf(t, result, err).get("shop", "environment", "no_proxy"); got != nil {
		t.Errorf("no_proxy: %v", got)
	}
}

func TestInOneContainerAnAppThatIgnoresPORTIsNamed(t *testing.T) {
	for keys, follows := range map[string]bool{
		"command: node shop.js":                                    true,
		"command: gunicorn -b 0.0.0.0:8080 shop":                   false,
		"command: sh -c 'exec java -jar shop.jar'":                 false,
		"command: uvicorn shop --port $$PORT":                      true,
		"command: dotnet shop.dll\n    environment: [PORT=8080]":   true,
		"command: serve --port=8080\n    environment: [PORT=8080]": false,
	} {
		result, err := Inside("compose.yaml", []byte(shop("    "+keys)), Target{"shop", 8080}, Options{Inspect: images(Image{Cmd: []string{"a"}})})
		if servicesOf(t, result, err); strings.Contains(sprint(result.Notes), "has to listen on the one in PORT") == follows {
			t.Errorf("%s: notes %q", keys, result.Notes)
		}
	}
}

func TestSidecarsOfAnotherProjectAreNotJoined(t *testing.T) {
	for networks, want := range map[string]string{
		"{ a: { external: true }, b: }":            "b outrider",
		"{ a: { external: true }, b: { name: b }}": "a outrider-my-shop",
	} {
		result, err := Services("compose.yaml", []byte("name: my_shop\nservices: { shop: { networks: [a, b] } }\nnetworks: "+networks), []Target{{"shop", 80}}, Options{Inspect: images(Image{Cmd: []string{"a"}})})
		if got := servicesOf(t, result, err).section("shop").section("networks").keys()[0] + " " + result.Sidecars[0].Join; got != want {
			t.Errorf("%s: %s, want %s", networks, got, want)
		}
	}
}

func TestServicesThatCannotFindEachOtherAreRefused(t *testing.T) {
	for _, c := range []struct {
		keys string
		port int
		want string
	}{
		{"    networks: [a]", 80, "no network in common (shop is in a; orders is in default)"},
		{"    network_mode: host", 80, "compose.yaml:5: shop: with network_mode: host"},
		{"    stop_signal: SIGKILL", 80, "compose.yaml:5: shop: the sidecar cannot stop an app with SIGKILL"},
		{"    entrypoint: ['']", 80, "neither it nor its image has a command"},
		{"    entrypoint: /outrider/outrider run", 80, "it already runs through a sidecar"},
		{"  outrider-key: { image: x }", 80, "compose.yaml:5: outrider-key: a service with this name already exists"},
		{"", 5432, "port 5432 is that of PostgreSQL"},
		{"    command: sh -c '/usr/sbin/php-fpm8.2 -D && nginx'", 9000, "port 9000 is that of FastCGI"},
		{"", 6192, "sidecars call each other on port 6192"},
	} {
		_, err := Services("compose.yaml", []byte(shop(c.keys)), []Target{{"shop", c.port}, {"orders", 81}}, Options{Inspect: images(Image{Cmd: []string{"a"}})})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v, want %q", c.keys, err, c.want)
		}
	}
}
