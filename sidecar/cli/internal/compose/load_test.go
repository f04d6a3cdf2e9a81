package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// inFolder makes a folder with these files the working directory.
func inFolder(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheHolderGetsThePortsOfTheMergedProjectAsWritten(t *testing.T) {
	inFolder(t, map[string]string{
		".env":           "BASE=base.yaml\nPORT=3000\nHOST=secret-host\n",
		"base.yaml":      `services: { web: { ports: ["81:3000"], hostname: "${HOST}" } }`,
		"sub/c.yaml":     `services: { shop: { ports: ["80:3000"] } }`,
		"more.yaml":      `services: { shop: { ports: ["81:3000/tcp", "${PORT}:${PORT:-1}", "${UNSET:?}:3000"] } }`,
		"replace.yaml":   `services: { shop: { ports: !override ["82:3000"] } }`,
		"reset.yaml":     `services: { shop: { ports: !reset null } }`,
		"documents.yaml": "services: { shop: { ports: !reset [] } }\n---\nservices: { shop: { ports: [\"83:3000\"] } }",
	})
	const extends = `services: { shop: { extends: { file: "${BASE}", service: web } } }`
	for _, c := range []struct{ compose, further, want string }{
		{extends, "", "81:6187"},
		{extends, "more.yaml", "81:6187 ${PORT}:6187 ${UNSET:?}:6187"},
		{extends, "replace.yaml", "82:6187"},
		{extends, "documents.yaml", "83:6187"},
		{`include: [sub/c.yaml]`, "", "80:6187"},
		{`include: [{ path: [sub/c.yaml, replace.yaml] }]`, "", "82:6187"},
		{"x-a: &a { ports: [\"1:3000\"] }\nx-b: &b { ports: [\"2:3000\"] }\nservices: { shop: { <<: [*a, *b] } }", "", "1:6187"},
		{"x-a: &a { ports: [\"1:3000\"] }\nservices: { shop: { ports: [\"2:3000\"], <<: *a } }", "", "2:6187"},
		{extends, "reset.yaml", ""},
	} {
		services, result := override(t, c.compose, Options{Files: strings.Fields(c.further)}, Target{"shop", 3000})
		if got, want := sprint(services["shop-network"]["ports"]), "["+strings.TrimSpace(c.want+" 127.0.0.1:6189:6189")+"]"; got != want {
			t.Errorf("%s with %s: %s, want %s", c.compose, c.further, got, want)
		}
		if strings.Contains(string(result.Text), "secret-host") {
			t.Errorf("the value of a variable is written:\n%s", result.Text)
		}
	}
}

func TestAProjectThatCannotBeReadIsRefusedWithThePlace(t *testing.T) {
	inFolder(t, map[string]string{
		"sub/.env":   "PORT=80",
		"sub/c.yaml": `services: { shop: { ports: ["${PORT}:3000"] } }`,
		"loop.yaml":  "include: [compose.yaml]",
	})
	for compose, want := range map[string]string{
		"include: [sub/c.yaml]":                  `sub/c.yaml:1: shop: "${PORT}:6187" has to be copied, but the override file cannot see`,
		"include: [loop.yaml]":                   "leads in a circle: compose.yaml -> loop.yaml -> compose.yaml",
		"include: [none.yaml]":                   "compose.yaml:1: include: open none.yaml",
		"include: [{}]":                          "expected a path",
		"services: { shop: { extends: shop } }":  "leads in a circle",
		"services: { shop: { extends: other } }": `compose.yaml:1: shop: extends: compose.yaml has no service "other"`,
		"services: { shop: 7 }":                  "compose.yaml:1: shop: expected the keys of a service",
		"services: &a { shop: *a }":              "the aliases expand without end",
		"services: { shop: { <<: 7 } }":          "<< needs a mapping",
	} {
		if _, err := Make("compose.yaml", []byte(compose), []Target{{"shop", 3000}}, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", compose, err, want)
		}
	}
}

func TestNoPortOfTheHostIsPublishedTwice(t *testing.T) {
	const taken = "  other: { ports: [\"6180-6190:6180-6190\", \"127.0.0.1:6289:80\"] }\n"
	services, result := override(t, shop("    ports: [80]\n"+taken), Options{Legacy: true}, Target{"shop", 3000})
	if got := sprint(services["shop"]["ports"]); got != "[127.0.0.1:6287:6187 127.0.0.1:6389:6389]" || result.Sidecars[0].Admin != 6389 {
		t.Errorf("ports %s, admin port %d", got, result.Sidecars[0].Admin)
	}
	services, _ = override(t, shop(""), Options{Admin: map[string]int{"shop": 6189, "orders": 6189}}, Target{"shop", 3000}, Target{"orders", 80})
	if got := sprint([]any{services["shop-network"]["ports"], services["orders-network"]["ports"]}); got != "[[127.0.0.1:6189:6189] [127.0.0.1:6289:6189]]" {
		t.Errorf("two sidecars that are configured with one admin port: %s", got)
	}
}

func TestTrafficThatBypassesASidecarIsNamed(t *testing.T) {
	compose := shop("    ports: [\"80:3000\", \"9229:9229\"]\n  front: { environment: [\"API=http://shop:3000\"] }\n")
	for legacy, ports := range map[bool]string{false: "publishes as 9229:9229", true: "publishes as 80:3000, 9229:9229"} {
		_, result := override(t, compose, Options{Legacy: legacy}, Target{"shop", 3000})
		expectLines(t, result.Bypass, ports, "such as front, to shop:3000; they pass the sidecar at shop:6187", "the calls that shop makes")
	}
}

func expectLines(t *testing.T, lines []string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(lines, "\n"), part) {
			t.Errorf("%q is not in %q", part, lines)
		}
	}
}

func FuzzEveryOverrideIsYAML(f *testing.F) {
	f.Add(shop("    ports: [\"${A:-1}:3000\", { target: 3000 }]\n    networks: [a]\n    entrypoint: a 'b c'\n    links: [\"orders:x\"]\n"))
	f.Add("x: &x { extra_hosts: { a: [b] }, network_mode: \"a\\nb\" }\nservices: { orders: *x, shop: { <<: *x, dns: !reset null, extends: orders } }")
	f.Fuzz(func(t *testing.T, compose string) {
		if strings.Contains(compose, "include") || strings.Contains(compose, "file") {
			return // no file of this machine is read
		}
		o, targets := Options{Inspect: images(Image{Cmd: []string{"serve"}})}, []Target{{"shop", 3000}, {"orders", 3000}}
		beside, _ := Make("compose.yaml", []byte(compose), targets, o)
		inside, _ := Inside("compose.yaml", []byte(compose), targets[0], o)
		services, _ := Services("compose.yaml", []byte(compose), targets, o)
		for _, result := range []*Override{beside, inside, services} {
			if result == nil {
				continue
			}
			if _, err := readDocuments("override", result.Text); err != nil || !IsOverride(result.Text) {
				t.Fatalf("%v in:\n%s", err, result.Text)
			}
		}
	})
}

func TestNamesAreReadAsComposeReadsThem(t *testing.T) {
	inFolder(t, map[string]string{".env": "NET=front\nPAIR=https_proxy=http://me:secret@corp\nLINK=orders:o"})
	const project = "networks: { front: , test: }\nservices:\n  orders: {}\n" +
		"  base: { networks: { test: { aliases: [kept] } }, environment: { A: base } }\n  shop: { extends: base, "
	for _, c := range []struct{ keys, has, lacks string }{
		{"networks: [test]", "- kept", "${NET}"},
		{`networks: ["${NET}"]`, "\n      front:\n", "${NET}"},
		{"networks: { test: { use_service_name_alias: no } }", "- kept", "- shop\n"},
		{`environment: ["${PAIR}"]`, "https_proxy", "secret"},
		{`links: ["${LINK}"]`, "has links with aliases", "shop-network"},
	} {
		_, result := override(t, project+c.keys+" }", withOutbound(false), Target{"shop", 3000})
		if text := string(result.Text); !strings.Contains(text, c.has) || strings.Contains(text, c.lacks) {
			t.Errorf("%+v:\n%s", c, text)
		}
	}
	if got := refusal(`networks: ["${UNSET}"]`, Options{}); !strings.Contains(got, "${UNSET} names no network") {
		t.Errorf("a network from a variable that is not set: %q", got)
	}
	p, err := load("compose.yaml", []byte(project+"environment: [A] }"), Options{})
	if err != nil || p.service("shop").get("environment", "A") != nil {
		t.Errorf("a variable without a value does not replace the earlier one: %v", err)
	}
}

func TestComposeVariablesChooseTheFilesWithVariables(t *testing.T) {
	inFolder(t, map[string]string{".env": "A=default", "other.env": "A=other"})
	for setting, want := range map[string]string{"B=": "default", "COMPOSE_ENV_FILES=other.env": "other", "COMPOSE_DISABLE_ENV_FILE=1": ""} {
		if v, err := ReadVariables([]string{setting}, "."); err != nil || v["A"] != want {
			t.Errorf("%s: %q, %v", setting, v["A"], err)
		}
	}
}
