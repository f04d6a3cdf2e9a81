package config

import (
	"encoding/json"
	"net/netip"
	"reflect"
	"strings"
	"testing"
)

func TestOutboundIsReadInAllItsForms(t *testing.T) {
	on := &Outbound{Listen: "127.0.0.1:6186", HTTP: true, Runtimes: true}
	for _, row := range []struct {
		yaml string
		env  []string
		want *Outbound
	}{
		{"", nil, nil},
		{"outbound: off", nil, nil},
		{"outbound: on", nil, on},
		{"outbound: {}", nil, on},
		{"", []string{"OUTRIDER_OUTBOUND=on"}, on},
		{"outbound: { http: false }", []string{"OUTRIDER_OUTBOUND=off"}, nil},
		{"outbound: { allow: [] }", nil, &Outbound{Listen: on.Listen, HTTP: true, Runtimes: true, Allow: []string{}}},
		{"outbound: on", []string{"OUTRIDER_OUTBOUND__ALLOW=[]"}, &Outbound{Listen: on.Listen, HTTP: true, Runtimes: true, Allow: []string{}}},
		{`outbound: { listen: ":6186", allow: ["*.example.com"], clients: [10.0.0.0/8], http: false, ca_file: ca.pem }`, nil,
			&Outbound{Listen: ":6186", Allow: []string{"*.example.com"}, Clients: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}, CAFile: "ca.pem", Runtimes: true}},
	} {
		c, err := loadText(clusterOne(row.yaml), row.env...)
		if got := valid(t, c, err).Outbound; !reflect.DeepEqual(got, row.want) {
			t.Errorf("%q %v: got %+v, want %+v", row.yaml, row.env, got, row.want)
		}
	}
}

func TestACassetteImpliesInterceptionOnlyWithOutbound(t *testing.T) {
	const cassette = "    cassette: { file: a.har }\n"
	for yaml, want := range map[string]bool{
		"outbound: on":                      false,
		cassette:                            false,
		"    intercept: true\n":             false,
		cassette + "outbound: on":           true,
		"    intercept: true\noutbound: on": true,
		cassette + "    intercept: false\noutbound: on": false,
	} {
		c, err := loadText(clusterOne(yaml))
		if got := valid(t, c, err).Intercepts(); got != want {
			t.Errorf("%q: intercepts: %t", yaml, got)
		}
	}
}

func TestMistakesInOutboundAndTCPListenersAreExplained(t *testing.T) {
	for yaml, want := range map[string]string{
		"outbound: yes":                                                                             `"yes" is not on, off or a section`,
		`outbound: { listen: ":6186" }`:                                                             "write both allow",
		`outbound: { listen: ":6186", allow: [] }`:                                                  "write both allow",
		`outbound: { listen: "10.0.0.1:6186", clients: [private] }`:                                 "write both allow",
		`outbound: { clients: [] }`:                                                                 "would refuse every client",
		`outbound: { clients: [peers] }`:                                                            "192.0.2.1 or private",
		`outbound: { listen: "127.0.0.1:6188" }`:                                                    "already used by listen",
		`outbound: { script: true }`:                                                                "there is no script to ask",
		"  two: { backends: [\"localhost:6186\"] }\noutbound: on":                                   `own listener "outbound"`,
		"outbound: on\nlisten: [{ name: outbound, address: \":1\" }]":                               "give this one another name",
		`listen: [{ address: ":1", protocol: tcp }]`:                                                "write cluster: NAME",
		`listen: [{ address: ":1", protocol: udp, cluster: one }]`:                                  "not one of http, tcp",
		`listen: [{ address: ":1", protocol: tcp, cluster: one, forwarded: off }]`:                  "adds no header fields",
		"    cassette: { file: a.har }\nlisten: [{ address: \":1\", protocol: tcp, cluster: one }]": "records only HTTP",
	} {
		_, err := loadText(clusterOne(yaml))
		if lines := faultLines(t, err); len(lines) != 1 || !strings.Contains(lines[0], want) {
			t.Errorf("%q: got %q, want %q", yaml, lines, want)
		}
	}
}

func TestAListenerMayBeCalledOutboundWithoutTheKey(t *testing.T) {
	c, err := loadText(clusterOne(`listen: [{ name: outbound, address: ":1" }]`))
	valid(t, c, err)
}

// Peers compare a hash of the JSON, also across versions.
func TestUnusedOutboundKeysAreNotInTheJSON(t *testing.T) {
	c, err := loadText(clusterOne(""))
	text, _ := json.Marshal(valid(t, c, err))
	for _, name := range []string{"Outbound", "Intercept", "StreamIdleByDefault", `"ByDefault"`} {
		if strings.Contains(string(text), name) {
			t.Errorf("%s is in %s", name, text)
		}
	}
}

func TestOutboundAloneNeedsNoCluster(t *testing.T) {
	c, err := loadText("outbound: { allow: [api.example.com] }")
	if notes := valid(t, c, err).Notes; len(notes) > 0 {
		t.Error(notes)
	}
}

func TestClustersForTheAppsOwnCallsLeaveItTheDefault(t *testing.T) {
	for more, want := range map[string]string{
		"":             "",
		"outbound: on": "app",
		`listen: [{ address: ":1" }, { name: db, address: ":2", protocol: tcp, cluster: one }]`: "app",
	} {
		c, err := loadText(clusterOne("app: :3000\n" + more))
		if got := valid(t, c, err).DefaultCluster; got != want {
			t.Errorf("%q: got %q", more, got)
		}
	}
}

func TestLoadOutboundIgnoresOnlyFaultsInOtherKeys(t *testing.T) {
	for yaml, isUsable := range map[string]bool{
		"outbound: on\nadmin: { token_file: /run/secrets/token }": true,
		"outbound: on\nname: ${UNSET}":                            true,
		"outbound: { listen: 6186 }":                              false,
		"outbound: { ca_file: \"${UNSET}\" }":                     false,
		"    intercept: yes\noutbound: on":                        false,
		"outbound: [":                                             false,
	} {
		c, err := LoadOutbound(Source{Env: []string{"OUTRIDER_CONFIG=" + clusterOne(yaml)}, Files: disk{}.access()})
		if (err == nil) != isUsable || isUsable && c.Outbound == nil {
			t.Errorf("%q: %v", yaml, err)
		}
	}
}
