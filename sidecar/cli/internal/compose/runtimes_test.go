package compose

import (
	"strings"
	"testing"
)

func TestNodeAndJavaKeepTheOptionsOfTheirImage(t *testing.T) {
	o := Options{
		Outbound: map[string]*Outbound{"shop": {Proxy: "127.0.0.1:6186", Runtimes: true}},
		Inspect:  images(Image{Env: []string{"NODE_OPTIONS=--title=$shop", "JAVA_TOOL_OPTIONS=-Xmx1g", "https_proxy=http://corp:3128"}}),
	}
	services, _ := override(t, shop("    environment: [JAVA_TOOL_OPTIONS=-Xmx2g]"), o, Target{"shop", 3000})
	app := sprint(services["shop"])
	for _, want := range []string{"--require=" + bundleFile + ".cjs --title=$$shop", "JAVA_TOOL_OPTIONS:-Xmx2g -D", bundleFolder + ":ro", "service_completed_successfully"} {
		if !strings.Contains(app, want) {
			t.Errorf("%s is not in %s", want, app)
		}
	}
	if strings.Contains(app, "trustStore") || strings.Contains(app, "SSL_CERT_FILE") {
		t.Errorf("certificates without an intercepted cluster: %s", app)
	}
}

func TestJavaGetsATrustStoreUnlessItHasItsOwn(t *testing.T) {
	o := withOutbound(true)
	o.Outbound["shop"].Runtimes = true
	for options, isOwn := range map[string]bool{"-Xmx1g": false, "-Djavax.net.ssl.trustStore=own.jks": true} {
		services, result := override(t, shop("    environment: [JAVA_TOOL_OPTIONS="+options+"]"), o, Target{"shop", 3000})
		app := sprint(services["shop"])
		if strings.Contains(app, bundleFile+".p12") == isOwn || strings.Contains(sprint(result.Notes), "its own trust store") != isOwn {
			t.Errorf("%s\n%q", app, result.Notes)
		}
	}
}
