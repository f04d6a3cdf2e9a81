package app_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"outrider/integration/testkit/scripttest"
	"outrider/sidecar/admin"
	"outrider/sidecar/app"
)

func TestAConfigurationThatOutgrowsTheContainerIsRefused(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	b := newBackend(t, "site")
	withTenants := func(n int) string {
		var text strings.Builder
		fmt.Fprintf(&text, "default_cluster: site\nstatus: { listen: '127.0.0.1:0' }\nclusters:\n  site: { backends: %s }\n", list(b))
		for i := range n {
			fmt.Fprintf(&text, "  tenant-%d: { backends: %s, check: { type: off } }\n", i, list(b))
		}
		return text.String()
	}
	s := start(t, withTenants(0))
	for tenants, want := range map[int]string{20: "", 600: "600 new clusters and 600 new backends, needs about", 2500: "the configuration needs about"} {
		s.write(withTenants(0))
		if err := s.Reload(t.Context(), admin.Manual); err != nil {
			t.Fatal(err)
		}
		scripttest.LimitMemory(t, 64<<20, 10<<20)
		s.write(withTenants(tenants))
		err := s.Reload(t.Context(), admin.Manual)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || s.get("/").status != http.StatusOK {
			t.Errorf("%d tenants: %v", tenants, err)
		}
	}

	s.write(withTenants(600))
	c, err := s.load()
	if err == nil {
		_, err = app.New(c, app.Options{})
	}
	if err == nil || !strings.Contains(err.Error(), "MiB of memory to load, but only") {
		t.Errorf("a start: %v", err)
	}
}
