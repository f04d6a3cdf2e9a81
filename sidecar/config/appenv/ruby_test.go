package appenv

import (
	"slices"
	"strings"
	"testing"

	"outrider/sidecar/config"
)

func clusterAt(name, host string) []config.Cluster {
	return []config.Cluster{{Name: name, Backends: []config.Backend{{Host: host, Port: 80}}}}
}

func TestIPv6LoopbackLeavesNoProxyOnlyIfItHidesAClusterFromRuby(t *testing.T) {
	for _, row := range []struct {
		name, host string
		stays      bool
	}{
		{"rates", "172.17.0.1", false},
		{"rates", "172.17.0.11", true},
		{"rates", "127.0.0.1", true},
		{"rates", "rates.example", true},
		{"app", "172.17.0.1", true},
	} {
		for _, own := range []string{"", "localhost,::1"} {
			got := Variables(Settings{Proxy: proxy, Before: []string{"no_proxy=" + own}, Clusters: clusterAt(row.name, row.host)})
			if slices.Contains(userEntries(got), "::1") != row.stays || !strings.Contains(Lookup(got, javaVariable), "|[::1]|") {
				t.Errorf("%+v, no_proxy=%s: got %q", row, own, got)
			}
		}
	}
}

func TestAnIPv6EntryThatHidesAClusterFromRubyIsReported(t *testing.T) {
	c := &config.Config{Clusters: clusterAt("rates", "172.17.0.1"), Outbound: &config.Outbound{HTTP: true}}
	for variable, want := range map[string]bool{
		"no_proxy=fd00::1": true, "no_proxy=fd00::1:80": true, "no_proxy=fd00:10:1::7": true, "KUBERNETES_SERVICE_HOST=fd00:10:96::1": true,
		"no_proxy=::1": false, "no_proxy=fd00::2": false, "no_proxy=fd00::1:81": false, "no_proxy=fd00:1::7": false, "no_proxy=fd00::1/128": false,
	} {
		before := []string{variable}
		for _, got := range []string{strings.Join(Warnings(c, before), ""), Bypass(c, c.Clusters[0], before)} {
			if strings.Contains(got, "Ruby") != want {
				t.Errorf("%s: got %q", variable, got)
			}
		}
	}
}
