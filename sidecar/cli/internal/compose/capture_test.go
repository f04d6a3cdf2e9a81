package compose

import (
	"strings"
	"testing"
)

const capturePort = 6185

func withCapture(legacy bool) Options {
	return Options{Legacy: legacy, Capture: map[string]int{"shop": capturePort}}
}

// refusal returns the error of attaching a sidecar to port 3000 of a service with these keys.
func refusal(keys string, o Options) string {
	_, err := Make("compose.yaml", []byte("services:\n  shop: { image: shop, "+keys+" }"), []Target{{"shop", 3000}}, o)
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestWithCaptureTheAppAndItsSidecarWaitForTheRule(t *testing.T) {
	t.Parallel()
	for legacy, want := range map[bool]string{false: "condition:service_healthy restart:true]", true: "condition:service_healthy]"} {
		services, result := override(t, "services:\n  shop: { image: shop }", withCapture(legacy), Target{"shop", 3000})
		for _, name := range []string{"shop", Target{"shop", 3000}.Sidecar()} {
			if got := sprint(services[name]["depends_on"]); !strings.Contains(got, "shop-network:map["+want) {
				t.Errorf("legacy %t: %s depends on %s", legacy, name, got)
			}
		}
		if got := sprint(services["shop-network"]["command"]); !strings.Contains(got, "3000:6185") || strings.Contains(string(result.Text), keyFolder) {
			t.Errorf("legacy %t: got\n%s", legacy, result.Text)
		}
	}
}

func TestOnlyWithCaptureTheNotesNameItsPrivileges(t *testing.T) {
	t.Parallel()
	for o, want := range map[*Options]bool{new(withCapture(false)): true, {}: false} {
		if _, result := override(t, "services:\n  shop: { image: shop }", *o, Target{"shop", 3000}); strings.Contains(sprint(result.Notes), "as root with NET_ADMIN") != want {
			t.Errorf("with %v the notes are %q", o.Capture, result.Notes)
		}
	}
}

func TestWithCaptureAPortInARangeIsNoBypass(t *testing.T) {
	t.Parallel()
	const project = "services:\n  shop: { image: shop, ports: ['8000-8001:3000-3001'] }"
	for o, want := range map[*Options]bool{new(withCapture(false)): true, {}: false} {
		if _, result := override(t, project, *o, Target{"shop", 3000}); strings.Contains(sprint(result.URLs), ":8000") != want {
			t.Errorf("with %v the URLs are %q", o.Capture, result.URLs)
		}
	}
}

func TestCaptureIsRefusedWhereItCouldNotWork(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		keys   string
		legacy bool
		want   string
	}{
		{"expose: [6185]", false, "the sidecar itself uses port 6185"},
		{"ports: ['80:3000']", true, "use Docker Compose 2.24.4 or newer, or write --capture=false"},
	} {
		if got := refusal(c.keys, withCapture(c.legacy)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q", c.keys, got)
		}
	}
}
