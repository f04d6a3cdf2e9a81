package compose

import (
	"strings"
	"testing"
)

func TestAChangeOfWhatInitHasCopiedIsStale(t *testing.T) {
	t.Parallel()
	const ports, networks = `ports: ["80:3000", "81:9"]`, "networks: { a: { aliases: [x] } }"
	for _, c := range []struct{ before, after, want string }{
		{ports, `ports: ["81:9", "80:3000"]`, ""},
		{ports, ports + "\n    command: other", ""},
		{ports, `ports: ["127.0.0.1:80:3000", "81:9"]`, "shop-network lacks ports: 127.0.0.1:80:6187|shop-network still has ports: 80:6187"},
		{ports, `ports: ["80:3000"]`, "shop-network still has ports: 81:9"},
		{"", "ports: [{ target: 9 }]", "shop-network lacks ports: { target: 9 }|shop lacks ports: !reset"},
		{networks, "networks: { a: { aliases: [x, y] } }", "shop-network lacks networks.a.aliases: y"},
		{"hostname: a", "hostname: b", "shop-network lacks hostname: b|shop-network still has hostname: a"},
		{"", "stop_grace_period: 1m", "shop-outrider needs a stop_grace_period of 1m11s, but has 11s"},
	} {
		_, before := override(t, shop("    "+c.before), Options{ShareHost: true, Variables: Variables{"COMPOSE_PROJECT_NAME": "mine"}}, Target{"shop", 3000})
		_, after := override(t, shop("    "+c.after), Options{ShareHost: true, Variables: Variables{"COMPOSE_PROJECT_NAME": "ci"}}, Target{"shop", 3000})
		if lines, err := after.Stale("override", before.Text); err != nil || strings.Join(lines, "|") != c.want {
			t.Errorf("%+v: %q, %v", c, lines, err)
		}
	}
}

func TestAnAdditionToTheOverrideFileIsNotStaleButADroppedCopyIs(t *testing.T) {
	t.Parallel()
	const project = `    ports: ["80:3000", "81:9"]` + "\n    networks: { a: { aliases: [x] }, b: {} }"
	_, written := override(t, shop(project), Options{}, Target{"shop", 3000})
	_, dropped := override(t, shop(`    ports: ["80:3000"]`+"\n    networks: [a]"), Options{}, Target{"shop", 3000})
	withoutList, _, _ := strings.Cut(string(written.Text), copyListLine)
	for _, c := range []struct{ file, port string }{{string(written.Text), "9229:9229"}, {withoutList, "127.0.0.1:16190:6190"}} {
		edited := strings.NewReplacer(
			"    environment:\n", "    environment:\n      API_KEY: ${API_KEY}\n      OUTRIDER_LOG__LEVEL: debug\n",
			"    ports:\n", "    ports:\n      - "+c.port+"\n",
		).Replace(c.file)
		if !strings.Contains(edited, "API_KEY") || !strings.Contains(edited, c.port) {
			t.Fatal(edited)
		}
		if lines, err := written.Stale("override", []byte(edited)); err != nil || len(lines) > 0 {
			t.Errorf("%s: %q, %v", c.port, lines, err)
		}
		lines, _ := dropped.Stale("override", []byte(edited))
		expectLines(t, lines, "still has ports: 81:9")
		expectLines(t, lines, "still has networks: b")
		expectLines(t, lines, "still has networks.a.aliases: x")
	}
}

func TestTheListOfCopiesKeepsItsFormat(t *testing.T) {
	t.Parallel()
	const file = `services: { shop: { ports: ["81:9"] } }`
	if got := string(withCopyList(file)); got != file+"\n# outrider init --check tells its copies from your additions by this list: [58a7b0]\n" {
		t.Error(got)
	}
}

func TestAChangedAliasOrEntrypointOfAServiceIsStale(t *testing.T) {
	t.Parallel()
	targets := []Target{{"shop", 80}, {"orders", 81}}
	_, before := attachServices(t, shopWith(""), Options{}, targets...)
	for keys, want := range map[string]string{
		"networks: { default: { aliases: [store] } }": "orders lacks extra_hosts: store:127.",
		"entrypoint: [other]":                         `shop lacks entrypoint: ["/outrider/outrider",`,
	} {
		_, after := attachServices(t, shopWith(keys), Options{}, targets...)
		lines, _ := after.Stale("override", before.Text)
		expectLines(t, lines, want)
	}
}
