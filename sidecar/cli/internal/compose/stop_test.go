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
		{"stop_grace_period: 35s", "", "35s|46s", ""},
		{"stop_grace_period: 1d", "", "24h0m0s|86411s", ""},
		{"stop_grace_period: 2w", "", "168h0m0s|604811s", "ends requests after 168h0m10s"},
		{"stop_grace_period: ${T:-1m}", "", "1m0s|71s", "after you change ${T:-1m}"},
		{"stop_grace_period: 35s", "shutdown: { grace: 5s }", "35s|43s", ""},
		{"stop_grace_period: 35s", "shutdown: { grace: 1m }", "|63s", ""},
		{"stop_grace_period: 35s", "shutdown: { pending: 0 }", "|11s", "ends requests after 10s"},
		{"", "shutdown: { drain: 1s, pending: 1m, grace: 5s }", "|67s", ""},
	} {
		result, err := Make("compose.yaml", []byte(shop("    "+c.keys)), []Target{{"shop", 3000}}, keeping(c.kept))
		s := servicesOf(t, result, err).section("shop-outrider")
		if got := joined(s.get("environment", "OUTRIDER_SHUTDOWN__PENDING")) + "|" + joined(s.get("stop_grace_period")); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
		expectLines(t, result.Notes, c.note)
	}
}

func TestTheStopTimeOfAnAppsContainerCoversAWrittenPendingTime(t *testing.T) {
	t.Parallel()
	services, _ := attachServices(t, shopWith(""), keeping("shutdown: { pending: 1m }"), Target{"shop", 80})
	if got := services.get("shop", "stop_grace_period"); got != "77s" {
		t.Error(got)
	}
}

func TestAStopTimeThatComposeRefusesIsAnError(t *testing.T) {
	t.Parallel()
	if got := refusal("stop_grace_period: soon", Options{}); !strings.Contains(got, "compose.yaml:2: shop: soon is not a time to stop") {
		t.Error(got)
	}
}
