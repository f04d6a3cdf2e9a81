package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"outrider/sidecar/cli/compose"
	"outrider/sidecar/config"
)

// outboundListeners returns the outbound listener of each service whose sidecar will have one.
func (a composeOptions) outboundListeners(composeFile string, targets []compose.Target) (map[string]*compose.Outbound, error) {
	all := map[string]*compose.Outbound{}
	for _, t := range targets {
		file := filepath.Join(sidecarFolder(composeFile, t), "outrider.yaml")
		c, err := a.sidecarConfig(file)
		switch {
		case err != nil:
			return nil, fmt.Errorf("the configuration of %s is not usable:\n%w", t.Sidecar(), err)
		case c.Outbound == nil && a.outbound:
			return nil, fmt.Errorf("--outbound: %s already exists, and is not changed; write `outbound: on` in it", file)
		case c.Outbound == nil || len(a.command) > 0: // a sidecar that runs the app sets the variables itself
			continue
		}
		address, err := proxyAddress(c.Outbound, "")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if strings.HasSuffix(address, fmt.Sprintf(":%d", t.Port)) {
			return nil, fmt.Errorf("%s listens on the port of the outbound listener; choose another in outbound.listen of %s", t.Service, file)
		}
		all[t.Service] = &compose.Outbound{Proxy: address, HTTP: c.Outbound.HTTP, Intercepts: c.Intercepts()}
	}
	return all, nil
}

// sidecarConfig returns the outbound settings in a file, or those that a new file will have.
func (a composeOptions) sidecarConfig(file string) (*config.Config, error) {
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return config.LoadOutbound(config.Source{Env: []string{fmt.Sprintf("OUTRIDER_CONFIG=outbound: %t", a.outbound)}})
	}
	return config.LoadOutbound(config.Source{File: file})
}
