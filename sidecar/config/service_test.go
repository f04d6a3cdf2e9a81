package config

import (
	"slices"
	"strings"
	"testing"
)

func loadService(text string, env ...string) (*Config, error) {
	return loadText(text, append(env, secretVariable+"="+someKey)...)
}

func listenerList(c *Config) string {
	var all []string
	for _, l := range c.Listeners() {
		all = append(all, l.Name+"="+l.Address)
	}
	return strings.Join(all, " ")
}

func TestCalledServicesAreClustersWithListeners(t *testing.T) {
	c, err := loadService(`
app: 127.0.0.1:8000
service: { name: shop, calls: { orders: "127.61.0.2:3000", two: "127.61.0.3:3000", stock: null } }
clusters: { stock: { on_all_down: fail, retries: 5 } }
`)
	c = valid(t, c, err)
	if got, want := listenerList(c), "service=:6192 call-orders=127.61.0.2:3000 call-two=127.61.0.3:3000"; got != want {
		t.Errorf("listeners %s, want %s", got, want)
	}
	if o := c.Cluster("orders"); !o.Discovered || o.OnAllDown != "60s" || o.Retries != 2 {
		t.Errorf("orders: %+v", o)
	}
	if s := c.Cluster("stock"); !s.Discovered || s.OnAllDown != OnAllDownFail || s.Retries != 5 {
		t.Errorf("stock: %+v", s)
	}
	if c.DefaultCluster != "app" || c.Cluster("app").Discovered {
		t.Errorf("the default cluster is %q, want the app", c.DefaultCluster)
	}
}

func TestCalledServiceIsNeverTheImpliedDefault(t *testing.T) {
	for text, want := range map[string]string{
		"service: { name: shop, calls: [two] }":                                            "",
		"service: { name: shop, calls: [orders] }\nclusters: { db: { backends: [db:1] } }": "db",
		"service: { name: shop, calls: [orders] }\ndefault_cluster: orders":                "orders",
	} {
		c, err := loadService(text)
		if got := valid(t, c, err).DefaultCluster; got != want {
			t.Errorf("%s: default cluster %q, want %q", text, got, want)
		}
	}
}

func TestVariablesSetCalls(t *testing.T) {
	want := []Call{{Name: "stock"}, {Name: "my-orders", Address: "127.61.0.2:80"}}
	const one = "OUTRIDER_SERVICE__CALLS__MY_ORDERS=127.61.0.2:80"
	for _, row := range [][]string{
		{"service: { calls: [stock, my-orders] }", one},
		{"{}", "OUTRIDER_SERVICE__CALLS=stock, my-orders", one},
		{"{}", `OUTRIDER_SERVICE__CALLS={ stock: "", my-orders: "127.61.0.2:80" }`},
	} {
		c, err := loadService(row[0], append(row[1:], "OUTRIDER_SERVICE__NAME=shop")...)
		if got := valid(t, c, err).Service.Calls; !slices.Equal(got, want) {
			t.Errorf("%q: calls %v, want %v", row, got, want)
		}
	}
}

func TestServiceFaultsSayWhatToDo(t *testing.T) {
	const shop = "service: { name: shop, calls: { orders: \"127.61.0.2:3000\" } }\n"
	for text, want := range map[string]string{
		"service:":                                                          "the name is missing",
		"service: shop":                                                     "write service: { name: shop }",
		"service: { name: Shop }":                                           "not a valid service name",
		"service: { name: shop, calls: [app] }":                             `such as "my-app"`,
		"service: { name: shop, calls: [a, a] }":                            "listed twice",
		"service: { name: shop, calls: [{ a: b }] }":                        "expected a name",
		"service: { name: shop, calls: { a: \":3000\" } }":                  "write a loopback address",
		"service: { name: shop, listen: \":6191\" }":                        "already used by gossip.listen",
		"service: { name: a, calls: { b: 127.0.0.2:80, c: 127.0.0.2:80 } }": "already used by service.calls.b",
		shop + "listen: 127.61.0.2:3000":                                    "already used by listen",
		shop + "status: { listen: \":3000\" }":                              "already used by status.listen",
		shop + "listen: [{ name: service, address: \":80\" }]":              "another name",
		shop + "clusters: { orders: { backends: [a:1] } }":                  "replicas that gossip finds",
		shop + "clusters: { orders: { tls: false } }":                       "own mutual TLS",
		shop + "clusters: { orders: { check: { type: http } } }":            "whether their app is ready",
		shop + "clusters: { db: { backends: [127.61.0.2:3000] } }":          "would loop",

		shop + "listen: [{ address: \":80\", protocol: tcp, cluster: orders }]": "only HTTP",
	} {
		_, err := loadService(text)
		if lines := faultLines(t, err); len(lines) != 1 || !strings.Contains(lines[0], want) {
			t.Errorf("%s:\n%q, want one fault with %q", text, lines, want)
		}
	}
}

func TestServiceNeedsAGossipKey(t *testing.T) {
	for _, gossip := range []string{"", "gossip:", "gossip: { insecure: true }", "gossip: { listen: 127.0.0.1:6191 }"} {
		_, err := loadText("service: { name: shop }\n" + gossip)
		if lines := faultLines(t, err); len(lines) != 1 || !strings.Contains(lines[0], "outrider keygen") || strings.Contains(lines[0], "insecure") {
			t.Errorf("%q: %q", gossip, lines)
		}
	}
}

func TestAppMakesRoomForACallOnItsPort(t *testing.T) {
	const shop, own = "service: { name: shop, calls: { orders: \"127.61.0.2:3000\" } }\n", "service=:6192 call-orders=127.61.0.2:3000"
	for _, row := range []struct {
		text, env, app, listeners string
		warns                     bool
	}{
		{text: `app: { command: [node] }`, app: "localhost:3001", listeners: own},
		{text: `app: { command: [node] }`, env: "PORT=3000", app: "localhost:3001", listeners: "port=:3000 " + own},
		{text: `app: { command: [node], address: ":3000" }`, app: "localhost:3001", listeners: "port=:3000 " + own},
		{text: "app: { command: [node], address: \":3000\" }\nlisten: \":3000\"", app: "localhost:3001", listeners: "main=:3000 " + own},
		{text: `app: { command: [node], address: "127.0.0.1:3000" }`, app: "127.0.0.1:3000", listeners: own, warns: true},
		{text: `app: ":3000"`, app: "localhost:3000", listeners: own, warns: true},
	} {
		c, err := loadService(shop+row.text, row.env)
		c = valid(t, c, err)
		if c.App != row.app || listenerList(c) != row.listeners || len(c.Warnings) > 0 != row.warns {
			t.Errorf("%s: app %s, listeners %s, warnings %q", row.text, c.App, listenerList(c), c.Warnings)
		}
	}
}
