package config

import (
	"strings"
	"testing"
)

func TestACaptureAddressNeedsAnAppThatOthersStart(t *testing.T) {
	t.Parallel()
	const listen = "listen: [{ address: ':1', capture: ':2' }]\n"
	c, err := loadText(listen + "app: ':3000'")
	if got := valid(t, c, err).Listen[0].Capture; got != ":2" {
		t.Errorf("the address is %q", got)
	}
	for text, want := range map[string]string{
		listen + "clusters: { a: { backends: ['a:1'] } }":                          "there is no app",
		listen + "app: { command: [serve] }":                                       "a sidecar that runs the app",
		listen + "app: '127.0.0.1:2'":                                              "requests would loop",
		listen + "app: ':3000'\nadmin: { listen: '127.0.0.1:2' }":                  "is already used by",
		"listen: [{ address: ':1', capture: ':2', from_app: true }]\napp: ':3000'": "the app's own calls",
		"listen: [{ address: ':1', capture: 'unix:/a' }]\napp: ':3000'":            "Unix sockets",
	} {
		if _, err := loadText(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
}
