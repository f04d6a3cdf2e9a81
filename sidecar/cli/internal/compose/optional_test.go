package compose

import (
	"strings"
	"testing"
)

func shopWithTips(keys string) map[string]string {
	return shopWith(keys + "\n  tips: { image: tips, profiles: [extras, all] }")
}

func TestCallsToAnOptionalServiceWaitBriefly(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"":                     "map[tips:2s]",
		"profiles: [web, all]": "map[tips:2s]",
		"depends_on: { tips: { required: false } }": "map[tips:2s]",
		"profiles: [all]":    "map[]",
		"depends_on: [tips]": "map[]",
		"expose: [82]":       "map[]", // the calls stay direct
	} {
		_, result := attachServices(t, shopWithTips(keys), Options{}, Target{"shop", 80}, Target{"orders", 81}, Target{"tips", 82})
		if got := sprint(result.Sidecars[0].OnAllDown); got != want {
			t.Errorf("%q: %s, want %s", keys, got, want)
		}
		expectLines(t, result.Notes, "waits up to 60s", "wait only 2s", "orders")
	}
}

func TestAServiceWhoseProfileIsOnIsNotOptional(t *testing.T) {
	t.Parallel()
	for on, want := range map[string]bool{"": true, "web": true, "web, all": false, "*": false} {
		tips := &service{mapping: mapping{}.with("profiles", []any{"all"}), Variables: Variables{"COMPOSE_PROFILES": on}}
		if got := tips.isOptionalFor(&service{}); got != want {
			t.Errorf("COMPOSE_PROFILES=%s: optional is %t", on, got)
		}
	}
}

func TestAnEditedConfigurationThatWaitsLongIsNamed(t *testing.T) {
	t.Parallel()
	for text, warns := range map[string]bool{"service: { name: shop }": true, "clusters: { tips: { on_all_down: 30s } }": false} {
		o := Options{Earlier: Earlier{Configs: map[string]EarlierConfig{"shop": {Text: []byte(text), Stays: true}}}}
		_, result := attachServices(t, shopWithTips(""), o, Target{"shop", 80}, Target{"tips", 82})
		if notes := sprint(result.Notes); strings.Contains(notes, "write clusters.tips.on_all_down: 2s in the outrider.yaml of shop") != warns || strings.Contains(notes, "wait only") {
			t.Errorf("%s: %s", text, notes)
		}
	}
}
