package compose

import (
	"strings"
	"testing"
)

func withOutbound(intercepts bool) Options {
	return Options{Outbound: map[string]*Outbound{"shop": {Proxy: "127.0.0.1:6186", HTTP: true, Intercepts: intercepts}}}
}

func TestTheProxyOfTheAppBecomesThatOfItsSidecar(t *testing.T) {
	for _, written := range []string{
		`{ https_proxy: "http://corp:3128", no_proxy: , JAVA_TOOL_OPTIONS: -Xmx1g }`,
		`["https_proxy=http://corp:3128", no_proxy, JAVA_TOOL_OPTIONS=-Xmx1g]`,
	} {
		services, result := override(t, shop("    environment: "+written), withOutbound(false), Target{"shop", 3000})
		app := sprint(services["shop"]["environment"])
		for _, want := range []string{"https_proxy:http://127.0.0.1:6186", ",${no_proxy:-}", "JAVA_TOOL_OPTIONS:-Xmx1g -Dhttp"} {
			if !strings.Contains(app, want) {
				t.Errorf("%s is not in %s", want, app)
			}
		}
		if got := sprint(services["shop-outrider"]["environment"]); got != "map[CI:${CI:-} OUTRIDER_STATE_DIR:/var/lib/outrider https_proxy:http://corp:3128 no_proxy:${no_proxy:-}]" {
			t.Errorf("the sidecar's environment: %s", got)
		}
		if strings.Contains(string(result.Text), bundleFolder) {
			t.Errorf("certificates without an intercepted cluster:\n%s", result.Text)
		}
	}
}

func TestTheAppWaitsForTheCertificatesAndNeverGetsTheKey(t *testing.T) {
	for _, keys := range []string{"", "    network_mode: bridge"} { // with a holder, and joined
		services, _ := override(t, shop(keys), withOutbound(true), Target{"shop", 3000})
		app := services["shop"]
		if got := sprint(app["volumes"]); got != "[shop-outrider-ca:/var/lib/outrider-ca:ro]" {
			t.Errorf("the app's volumes: %s", got)
		}
		if !strings.Contains(sprint(app["depends_on"]), "shop-outrider-ca:map[condition:service_completed_successfully]") ||
			!strings.Contains(sprint(app["environment"]), "SSL_CERT_FILE:"+bundleFile) {
			t.Errorf("the app: %v", app)
		}
		if a, b := sprint(services["shop-outrider"]["volumes"]), sprint(services["shop-outrider-ca"]["volumes"]); a != b {
			t.Errorf("the sidecar has the volumes %s, but the key is created in %s", a, b)
		}
	}
}
