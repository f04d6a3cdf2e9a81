package compose

import "testing"

func TestASeparateSidecarKeepsItsStateInAVolumeUnlessItNamesAFolder(t *testing.T) {
	t.Parallel()
	for kept, want := range map[string]any{"": stateFolder, "name: shop": stateFolder, "state_dir: /mine": nil} {
		result, err := Make("compose.yaml", []byte(shop("")), []Target{{"shop", 3000}}, keeping(kept))
		s := servicesOf(t, result, err).section("shop-outrider")
		if got := s.get("environment", stateVariable); got != want {
			t.Errorf("%q: %v", kept, got)
		}
		expectLines(t, scalars(s.get("volumes")), "shop-outrider:"+stateFolder)
	}
}

func TestEachServiceHasItsOwnVolumeForTheStateOfItsReplicas(t *testing.T) {
	t.Parallel()
	services, _ := attachServices(t, shopWith(""), Options{}, Target{"shop", 80}, Target{"orders", 81})
	for _, name := range []string{"shop", "orders"} {
		s := services.section(name)
		if s.get("environment", stateVariable) != "/outrider-state/*" || !s.section("depends_on").has(stateService) {
			t.Error(block(s, ""))
		}
		expectLines(t, scalars(s.get("volumes")), name+"-outrider-state:/outrider-state")
		expectLines(t, scalars(services.get(stateService, "volumes")), name+"-outrider-state:/outrider-state/"+name)
	}
}
