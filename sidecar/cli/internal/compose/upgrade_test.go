package compose

import (
	"strings"
	"testing"
)

func TestTheKeyIsMountedWhereTheConfigurationFindsIt(t *testing.T) {
	t.Parallel()
	former := []byte("gossip: { secret_file: /run/outrider/gossip.key }")
	unedited, edited := EarlierConfig{Text: former}, EarlierConfig{Text: former, Stays: true}
	for _, c := range []struct {
		earlier    EarlierConfig
		keys, want string
		warns      bool
	}{
		{EarlierConfig{}, "", "/outrider-key", false},
		{unedited, "volumes: ['/var/run:/host', './a.sock:/var/run/a.sock']", "/run/outrider", false},
		{unedited, "tmpfs: /var/run:size=1m", "/outrider-key", true},
		{unedited, "volumes: ['./run:/var/run/:ro']", "/outrider-key", true},
		{unedited, "volumes: [/var/run]", "/outrider-key", true},
		{unedited, "volumes: [{ type: tmpfs, target: /run }]", "/outrider-key", true},
		{edited, "", "/run/outrider", false},
		{edited, "tmpfs: [/var/run]", "/run/outrider", true},
		{EarlierConfig{Text: []byte("gossip: { secret_file: /outrider-key/gossip.key }"), Stays: true}, "tmpfs: [/var/run]", "/outrider-key", false},
	} {
		services, result := attachServices(t, shopWith(c.keys), Options{Earlier: Earlier{Configs: map[string]EarlierConfig{"shop": c.earlier}}}, Target{"shop", 80})
		volumes, file := joined(services.get("shop", "volumes")), result.Sidecars[0].KeyFile
		if !strings.Contains(volumes, "outrider-key:"+c.want+":ro") || file != c.want+"/gossip.key" {
			t.Errorf("%q after %q: volumes %s, key %s, want %s", c.keys, c.earlier.Text, volumes, file, c.want)
		}
		if strings.Contains(sprint(result.Notes), "can hide the gossip key") != c.warns {
			t.Errorf("%q after %q: notes %q", c.keys, c.earlier.Text, result.Notes)
		}
	}
}
