package config

import (
	"strings"
	"testing"
)

func TestClustersThatNoRequestCanReachDrawAWarning(t *testing.T) {
	t.Parallel()
	const clusters = "clusters:\n  cluster_one: { backends: ['a:1'] }\n  cluster_two: { backends: ['b:1'] }\n"
	const key = "OUTRIDER_GOSSIP__SECRET=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	for more, warns := range map[string]bool{
		"":                             true,
		"app: 127.0.0.1:3000":          true,
		"app: { command: [serve] }":    false,
		"  one: { backends: ['c:1'] }": false,
		"  two: { backends: ['c:1'] }": false,
		"default_cluster: cluster_two": false,
		"outbound: on":                 false,
		"admin: { overrides: true }":   false,

		"listen: [{ name: a, address: ':80' }, { name: b, address: ':81', cluster: cluster_one }]": false,
		"listen: ':80'\nservice: { name: shop, calls: { orders: '127.0.0.1:9000' } }":              false,
	} {
		c, err := Load(Source{Env: []string{"OUTRIDER_CONFIG=" + clusters + more, key}, Hostname: "a"})
		if err != nil {
			t.Errorf("%s: %v", more, err)
		} else if strings.Contains(strings.Join(c.Warnings, "\n"), "no request can reach a cluster") != warns {
			t.Errorf("%s: the warnings are %q", more, c.Warnings)
		}
	}
}
