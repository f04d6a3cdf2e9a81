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
		{"", "stop_grace_period: 1m", "shop-outrider needs a stop_grace_period of 1m3s, but has 11s"},
	} {
		_, before := override(t, shop("    "+c.before), Options{ShareHost: true, Variables: Variables{"COMPOSE_PROJECT_NAME": "mine"}}, Target{"shop", 3000})
		_, after := override(t, shop("    "+c.after), Options{ShareHost: true, Variables: Variables{"COMPOSE_PROJECT_NAME": "ci"}}, Target{"shop", 3000})
		if lines, err := after.Stale("override", before.Text); err != nil || strings.Join(lines, "|") != c.want {
			t.Errorf("%+v: %q, %v", c, lines, err)
		}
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
