// Package dashboard tests the dashboard in a real browser. It is a separate module, so that the
// browser driver does not become a dependency of the sidecar. A test runs alone if it needs much CPU time, or
// examines a state that the sidecar shows only for a while.
package dashboard
