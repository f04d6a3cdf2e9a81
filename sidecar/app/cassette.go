package app

import (
	"slices"

	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/config"
)

// Rewind writes and rewinds the cassettes of these clusters, or all without any.
func (a *App) Rewind(clusters ...string) (admin.RewindStatus, error) {
	rewound, err := a.clusters.Rewind(clusters)
	return admin.RewindStatus{Clusters: rewound}, err
}

// hidesSecrets returns proxy.Settings.Hide. Only a sidecar with a cassette pays for it.
func (a *App) hidesSecrets(c *config.Config) func(target string) string {
	if !slices.ContainsFunc(c.Clusters, func(of config.Cluster) bool { return of.Cassette.File != "" }) {
		return nil
	}
	return a.clusters.Secrets().HideTarget
}

// CheckCassettes reads the cassettes of a configuration, and returns warnings about entries that cannot be
// played or have secrets. A file that does not exist yet is no error.
func CheckCassettes(c *config.Config) (warnings []string, err error) {
	return upstream.CheckCassettes(c)
}
