package app

import (
	"testing"

	"outrider/sidecar/config"
)

func TestTheScriptSeesClientsOnTheServicePortOnlyOfASidecarWithAnApp(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		config config.Config
		want   bool
	}{
		{"a service", config.Config{Service: &config.Service{Name: "shop"}, App: "127.0.0.1:8080"}, true},
		{"a worker that only calls", config.Config{Service: &config.Service{Name: "shop"}}, false},
		{"outbound calls", config.Config{Outbound: &config.Outbound{Script: true}, App: "127.0.0.1:8080"}, false},
	} {
		if got := scriptSeesClients(&c.config); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}
