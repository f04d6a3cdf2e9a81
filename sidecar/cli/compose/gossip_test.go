package compose

import (
	"strings"
	"testing"
)

func TestOnlyWithGossipASidecarGetsTheKeyAndItsPeers(t *testing.T) {
	t.Parallel()
	shop := Target{"shop", 3000}
	for _, on := range []bool{false, true} {
		services, _ := override(t, "services:\n  shop: { image: shop }", Options{Gossip: on}, shop)
		sidecar, key := services[shop.Sidecar()], keyProvider(keyFolder).name
		for field, text := range map[string]string{"environment": "OUTRIDER_GOSSIP__JOIN", "volumes": key, "depends_on": key} {
			if got := sprint(sidecar[field]); strings.Contains(got, text) != on {
				t.Errorf("with gossip %t, its %s is %s", on, field, got)
			}
		}
	}
}

func TestGossipDoesNotReplaceTheSettingsOfAnEditedFile(t *testing.T) {
	t.Parallel()
	edited := Earlier{Configs: map[string]EarlierConfig{"shop": {Text: []byte("gossip: { join: [elsewhere] }"), Stays: true}}}
	if got := refusal("init: true", Options{Gossip: true, Earlier: edited}); !strings.Contains(got, "--gossip would replace gossip.join") {
		t.Errorf("got %q", got)
	}
}
