// Package dashboard tests the dashboard in a real browser. It is a separate module, so that the
// browser driver does not become a dependency of the sidecar.
package dashboard
