package compose

import "testing"

const linksToShop = "  tests: { image: t, links: [shop] }\n"

func TestTheHolderGetsTheNameThatLinksResolve(t *testing.T) {
	t.Parallel()
	services, _ := override(t, shop(""), Options{}, Target{"shop", 80})
	expectLines(t, []string{sprint(services["shop-network"]["networks"])}, "${COMPOSE_PROJECT_NAME}-shop-1")
	services, _ = override(t, shop("    container_name: store\n"+linksToShop), Options{Legacy: true}, Target{"shop", 80})
	expectLines(t, []string{sprint(services["shop-network"]["networks"])}, "store")
}

func TestWithAnOlderComposeALinkedAppKeepsItsNetworkAndCannotBeCaptured(t *testing.T) {
	t.Parallel()
	_, result := override(t, shop(linksToShop), Options{Legacy: true}, Target{"shop", 80})
	expectLines(t, result.Notes, "joins the network of shop, since tests links to shop")
	_, err := Make("compose.yaml", []byte(shop(linksToShop)), []Target{{"shop", 80}}, Options{Legacy: true, Capture: map[string]int{"shop": 6185}})
	expectLines(t, []string{sprint(err)}, "tests links to shop", "depends_on", "2.24.4")
}

func TestAnAppStillStartsWhatItLinksTo(t *testing.T) {
	t.Parallel()
	services, _ := override(t, shop("    links: [orders, db]\n    depends_on: { db: { condition: service_healthy } }\n  db: { image: db }"), Options{}, Target{"shop", 80})
	if got := sprint(services["shop"]["depends_on"]); got != "map[orders:map[condition:service_started] shop-outrider:map[condition:service_started]]" {
		t.Errorf("depends_on: %s", got)
	}
}
