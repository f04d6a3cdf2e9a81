package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// attachServices runs Services in a folder with these files. Images have a command, unless o says otherwise.
func attachServices(t *testing.T, files map[string]string, o Options, targets ...Target) (mapping, *Override) {
	t.Helper()
	file := filepath.Join(folderWith(t, files), "compose.yaml")
	if o.Inspect == nil {
		o.Inspect = images(Image{Cmd: []string{"serve"}})
	}
	result, err := Services(file, []byte(files["compose.yaml"]), targets, o)
	return servicesOf(t, result, err), result
}

func folderWith(t *testing.T, files map[string]string) string {
	t.Helper()
	folder := t.TempDir()
	for name, text := range files {
		path := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// shopWith returns a project in which shop has these keys.
func shopWith(keys string) map[string]string {
	return map[string]string{"compose.yaml": shop("    " + keys)}
}

func TestCallsThatWouldWorkDifferentlyStayDirect(t *testing.T) {
	t.Parallel()
	for keys, why := range map[string]string{
		"command: wait-for-it orders:81 -- serve":                                     "it waits for orders:81",
		"command: sh -c 'until nc -z orders 81; do sleep 1; done'":                    "it waits for orders:81",
		"command: bash -c 'until echo >/dev/tcp/orders/81; do sleep 1; done'":         "it waits for orders:81",
		"command: dockerize -wait tcp://orders:81 serve":                              "it waits for orders:81",
		"command: sh -c 'wait-for $$TO; serve'\n    environment: { TO: 'orders:81' }": "it waits for orders:81",
		"environment: { WAIT_HOSTS: 'db:5432, orders:81' }":                           "it waits for orders:81",
		"environment: { URL: 'http://orders/v1' }":                                    "it also uses orders:80,",
		"command: serve --to wss://me:secret@orders":                                  "it also uses orders:443,",
		"environment: { ORDERS_HOST: orders, ORDERS_PORT: 9090 }":                     "it also uses orders:9090",
		"environment: { ORDERS_HOST: orders, ORDERS_PORT: 81 }":                       "",
		"environment: { A_HOST: orders, URL: 'http://orders.example/' }":              "",
		"networks: { default: { aliases: [orders] } }":                                "that name also leads to shop",
		"env_file: other.env":                                                          "it also uses orders:9090",
		"environment: { DB: 'postgres://orders:1234@db/' }":                            "",
		"expose: [81]":                                                                 "shop exposes or publishes port 81 too",
		"command: dockerize -wait http://orders:81/up serve":                           "",
		"command: wait-for-it db:5432 -- serve --orders http://orders:81":              "",
		"env_file: other.env\n    environment: { METRICS: 'http://old-orders:9090/' }": "",
	} {
		files := shopWith(keys)
		files["other.env"] = "METRICS=http://orders:9090/"
		services, result := attachServices(t, files, Options{}, Target{"shop", 80}, Target{"orders", 81})
		if services.section("shop").has("extra_hosts") != (why == "") {
			t.Errorf("%s:%s", keys, block(services.get("shop"), ""))
		}
		if why != "" {
			expectLines(t, result.Bypass, "calls of shop to orders, because "+why)
		}
	}
}

func TestANameNeverLeadsBackToTheCaller(t *testing.T) {
	t.Parallel()
	services, result := attachServices(t, shopWith("expose: [80, 81]"), Options{}, Target{"shop", 80}, Target{"orders", 81})
	if services.section("orders").has("extra_hosts") {
		t.Errorf("shop:81 leads to the app of orders:%s", block(services.get("orders"), ""))
	}
	expectLines(t, result.Bypass, "where orders would reach itself")
}

func TestAPortThatOnlyTheImagesExposeDoesNotLeadBackToTheCaller(t *testing.T) {
	t.Parallel()
	o := Options{Inspect: images(Image{Cmd: []string{"serve"}, ExposedPorts: map[string]struct{}{"9090/tcp": {}}})}
	services, result := attachServices(t, shopWith(""), o, Target{"shop", 80}, Target{"orders", 81})
	if services.section("shop").has("extra_hosts") {
		t.Errorf("orders:9090 leads to the app of shop:%s", block(services.get("shop"), ""))
	}
	expectLines(t, result.Bypass, "both have port 9090, where shop would reach itself")
}

func TestInitSaysWhatChangesForCalls(t *testing.T) {
	t.Parallel()
	files := map[string]string{"compose.yaml": "services: { shop: {}, orders: {}, helper: { network_mode: 'service:shop' } }"}
	_, result := attachServices(t, files, Options{}, Target{"shop", 80}, Target{"orders", 81})
	expectLines(t, result.Notes, "helper shares the network of shop", "no longer listen on these ports: 81", "Require local")
	expectComments(t, result, "list them under expose", "clusters.app.timeouts")
}

func TestAWebServerInFrontOfPHPIsAService(t *testing.T) {
	t.Parallel()
	_, result := attachServices(t, shopWith("command: sh -c 'php-fpm -D; nginx'"), Options{}, Target{"shop", 80}, Target{"orders", 9000})
	expectLines(t, result.Notes, "only cleartext HTTP and gRPC")
}

func TestInitNamesContainersThatInheritTheKey(t *testing.T) {
	t.Parallel()
	files := map[string]string{"compose.yaml": `services:
  shop: {}
  orders: { volumes_from: [shop] }
  backup: { volumes_from: [shop] }
  static: { volumes_from: ["shop:ro"] }
  other: { volumes_from: ["container:shop"] }`}
	_, result := attachServices(t, files, Options{}, Target{"shop", 80}, Target{"orders", 81})
	expectLines(t, result.Notes, "volumes_from gives the gossip key of shop to backup, static, which")
}

func TestAppsOnOnePortKeepIt(t *testing.T) {
	t.Parallel()
	targets := []Target{{"shop", 80}, {"orders", 80}}
	services, result := attachServices(t, shopWith("environment: [PORT=80]"), Options{Outbound: map[string]*Outbound{"orders": {}}}, targets...)
	if services.section("shop").has("extra_hosts") || services.section("orders").has("extra_hosts") || len(result.Sidecars[0].Calls) > 0 {
		t.Errorf("calls %v in%s", result.Sidecars, block(services, ""))
	}
	if calls := result.Sidecars[1].Calls; len(calls) != 1 || calls[0] != (Call{Name: "shop"}) {
		t.Errorf("the calls through the outbound listener: %v", calls)
	}
	expectLines(t, result.Bypass, "calls of shop to orders, because shop has port 80 too", "calls of orders to shop by a client that ignores http_proxy")

	edited := EarlierConfig{Text: []byte(`{ app: { address: ":80" }, service: { name: shop, calls: { orders: "127.61.0.3:80" } } }`), Stays: true}
	earlier := Earlier{Configs: map[string]EarlierConfig{"shop": edited, "orders": {Text: []byte("service: { name: orders }")}}}
	services, result = attachServices(t, shopWith(""), Options{Earlier: earlier}, targets...)
	if got := joined(services.get("shop", "extra_hosts")); got != "orders:127.61.0.3" {
		t.Errorf("with a configuration that moves the app: extra_hosts %s", got)
	}
	expectLines(t, result.Notes, "the app sees every client as 127.0.0.1")
}

func TestAWorkerCallsAndIsNotCalled(t *testing.T) {
	t.Parallel()
	o := Options{Inspect: images(Image{Cmd: []string{"serve"}, ExposedPorts: map[string]struct{}{"81/tcp": {}}})}
	_, result := attachServices(t, shopWith(""), o, Target{Service: "shop"}, Target{"orders", 81})
	if len(result.Sidecars[0].Calls) != 1 || len(result.Sidecars[1].Calls) != 0 || strings.Contains(sprint([]any{result.Notes, result.Bypass}), "shop") {
		t.Errorf("%v\n%q\n%q", result.Sidecars, result.Notes, result.Bypass)
	}
}
