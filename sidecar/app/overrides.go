package app

import (
	"context"

	"outrider/sidecar/admin"
	"outrider/sidecar/config"
)

// MayOverride implements admin.Sidecar.
func (a *App) MayOverride() bool { return mayOverride(a.active.Load().config) }

func mayOverride(c *config.Config) bool { return c.Dev || c.Admin.Overrides }

// Overrides implements admin.Sidecar.
func (a *App) Overrides() []admin.OverrideStatus { return a.overrides.Status() }

// AddOverride implements admin.Sidecar.
func (a *App) AddOverride(ctx context.Context, wanted *admin.Override) (admin.OverrideStatus, error) {
	added, err := a.overrides.Add(ctx, wanted)
	if err == nil {
		a.arrivals.Expect(added.Match.Cluster)
	}
	return added, err
}

// RemoveOverrides implements admin.Sidecar.
func (a *App) RemoveOverrides(id int) ([]admin.OverrideStatus, error) { return a.overrides.Remove(id) }
