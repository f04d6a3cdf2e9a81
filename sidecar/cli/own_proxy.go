package cli

import (
	"os"

	"outrider/sidecar/app"
	"outrider/sidecar/config"
)

// forgetOwnProxy unsets the proxy variables that name the sidecar's own outbound listener, as after
// `eval "$(outrider env)"`. It must precede the first request: libraries read them only once.
func forgetOwnProxy(c *config.Config) {
	for _, name := range app.OwnProxyVariables(c, os.Environ()) {
		_ = os.Unsetenv(name) // it fails only for an invalid name
	}
}
