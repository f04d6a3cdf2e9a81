package app_test

import (
	"strings"
	"testing"

	"outrider/sidecar/admin"
	"outrider/sidecar/app"
	"outrider/sidecar/config"
)

func TestEmptiedConfigurationIsRefusedUnlessItSaysSo(t *testing.T) {
	inMemory(t, func(t *testing.T) {
		variables := []string{
			"OUTRIDER_CLUSTERS__WEB__BACKENDS=" + list(newBackend(t, "web")),
			"OUTRIDER_LISTEN=127.0.0.1:0", "OUTRIDER_STATUS__LISTEN=", "OUTRIDER_ADMIN__LISTEN=",
		}
		var file string
		s := start(t, "clusters: { old: { backends: "+list(newBackend(t, "old"))+" } }\ndefault_cluster: old", func(o *app.Options) {
			o.Load = func() (*config.Config, error) {
				return loadConfig(config.Source{File: file, Env: variables, Hostname: "test"})
			}
		})
		file = s.file
		for _, text := range []string{"", "# generated\n"} {
			writeFile(t, file, text)
			if err := s.Reload(t.Context(), admin.Forced); err == nil || !strings.Contains(err.Error(), "the file is empty") {
				t.Errorf("a reload of %q returns %v", text, err)
			}
			if a := s.get("/"); a.body != "old" {
				t.Errorf("after a reload of %q: got %d %s", text, a.status, a.body)
			}
		}
		writeFile(t, file, "{}\n")
		if err := s.Reload(t.Context(), admin.Manual); err != nil || clusterNames(s) != "web" {
			t.Errorf("after a reload of {}, the clusters are %s: %v", clusterNames(s), err)
		}
	})
}
