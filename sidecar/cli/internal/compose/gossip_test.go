package compose

import (
	"strings"
	"testing"
)

func TestOnlyWithGossipASidecarGetsTheKeyAndItsPeers(t *testing.T) {
	t.Parallel()
	shop := Target{"shop", 3000}
	for _, on := range []bool{false, true} {
		services, result := override(t, "services:\n  shop: { image: shop }", Options{Gossip: on}, shop)
		sidecar, key := services[shop.Sidecar()], keyProvider(keyFolder).name
		for field, text := range map[string]string{"environment": "OUTRIDER_GOSSIP__JOIN", "volumes": key, "depends_on": key} {
			if got := sprint(sidecar[field]); strings.Contains(got, text) != on {
				t.Errorf("with gossip %t, its %s is %s", on, field, got)
			}
		}
		_, waits := sidecar["depends_on"] // Compose refuses an empty one
		_, provided := services[key]
		if waits != on || provided != on || strings.Contains(string(result.Text), "\nvolumes:\n  "+key+":") != on {
			t.Errorf("with gossip %t, got\n%s", on, result.Text)
		}
		if strings.Contains(sprint(result.Notes), "--gossip stays on") != on {
			t.Errorf("with gossip %t, the notes are %q", on, result.Notes)
		}
	}
}

func TestTheKeyProviderIsDetachedOnlyIfComposeKnowsThatKey(t *testing.T) {
	t.Parallel()
	for legacy, want := range map[bool]any{false: false, true: nil} {
		services, _ := override(t, "services:\n  shop: { image: shop }", Options{Gossip: true, Legacy: legacy}, Target{"shop", 3000})
		if got := services[keyProvider(keyFolder).name]["attach"]; got != want {
			t.Errorf("legacy %t: attach is %v", legacy, got)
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
