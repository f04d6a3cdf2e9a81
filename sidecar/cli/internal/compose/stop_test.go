package compose

import (
	"strings"
	"testing"
)

// keeping returns options in which shop has an edited outrider.yaml; none if the text is empty.
func keeping(text string) Options {
	return Options{Earlier: Earlier{Configs: map[string]EarlierConfig{"shop": {Text: []byte(text), Stays: text != ""}}}}
}

func TestASeparateSidecarGetsTheStopTimeOfItsApp(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ keys, kept, want, note string }{
		{"", "", "|11s", ""},
		{"stop_grace_period: 35s", "", "35s|38s", ""},
		{"stop_grace_period: 1d", "", "1h0m0s|3603s", ""},
		{"stop_grace_period: ${T:-1m}", "", "1m0s|63s", "after you change ${T:-1m}"},
		{"stop_grace_period: 35s", "shutdown: { grace: 5s }", "|8s", "ends requests sooner"},
	} {
		result, err := Make("compose.yaml", []byte(shop("    "+c.keys)), []Target{{"shop", 3000}}, keeping(c.kept))
		s := servicesOf(t, result, err).section("shop-outrider")
		if got := joined(s.get("environment", "OUTRIDER_SHUTDOWN__GRACE")) + "|" + joined(s.get("stop_grace_period")); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
		expectLines(t, result.Notes, c.note)
	}
}

func TestAStopTimeThatComposeRefusesIsAnError(t *testing.T) {
	t.Parallel()
	if got := refusal("stop_grace_period: soon", Options{}); !strings.Contains(got, "compose.yaml:2: shop: soon is not a time to stop") {
		t.Error(got)
	}
}
