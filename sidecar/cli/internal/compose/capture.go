package compose

import "fmt"

// checkCapture returns an error if the connections to the app's port cannot be redirected.
func (m *plan) checkCapture(s *service) error {
	if m.capture == 0 {
		return nil
	}
	if m.form == Joined {
		remedy := ""
		if m.needsNewer {
			remedy = "use Docker Compose 2.24.4 or newer, or "
		}
		return s.errorAt("", "--capture needs another container to own its network, or a restart of %s would remove the rule and let callers bypass the script; "+
			"that is not possible, since %s; %swrite --capture=false, and let other containers call %[1]s:%[4]d", m.Service, m.why, remedy, In)
	}
	if m.Port == m.capture || s.declaredPorts()[m.capture] {
		return s.errorAt("", "with --capture, the sidecar itself uses port %d; make the app listen on another one", m.capture)
	}
	return nil
}

// captureNotes says what changes for an app whose callers are captured.
func captureNotes(t Target) []string {
	return []string{
		fmt.Sprintf("other containers now reach %s through the sidecar too, and meet its script's logins and limits; on the captured port they have to speak cleartext HTTP or gRPC", t.Service),
		fmt.Sprintf("their calls fail if %s takes over 60s to respond, or a stream is silent for 5m; to allow more, set clusters.app.timeouts", t.Service),
		fmt.Sprintf("%s runs as root with NET_ADMIN; --capture stays on until you run init with --force --capture=false", t.Holder()),
	}
}

// Redirect returns the argument of `hold --redirect` for the template; "" without capture.
func (m plan) Redirect() string {
	if m.capture == 0 {
		return ""
	}
	return fmt.Sprintf("%d:%d", m.Port, m.capture)
}

// afterRedirect returns the entry of depends_on by which a container waits until the rule is in place.
func (m plan) afterRedirect() entry {
	wait := mapping{}.with("condition", "service_healthy")
	if !m.legacy { // as network_mode implies it; otherwise `restart` leaves the container in the old network
		wait = wait.with("restart", literal("true"))
	}
	return entry{key: m.Holder(), value: wait}
}
