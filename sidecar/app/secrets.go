package app

import (
	"bytes"
	"slices"

	"outrider/sidecar/config"
)

// followSecrets applies the present content of the files that the gossip keys and the admin token came from. It is for a
// reload that has not activated its configuration. Without it, the sidecar would go on accepting a secret that was
// withdrawn, and would refuse the peers and commands that have the new one.
func (a *App) followSecrets() {
	if err := a.followKeyFile(); err != nil {
		a.log.WithError(err).Error("gossip.secret_file is not usable; keeping the previous keys until you correct it")
	}
	a.clusters.RenewServiceTLS()
	if err := a.followTokenFile(); err != nil {
		a.log.WithError(err).Error("admin.token_file is not usable; keeping the previous token until you correct it")
	}
}

func (a *App) followKeyFile() (err error) {
	if a.gossip == nil || a.gossip.SecretFile == "" {
		return nil
	}
	next := *a.gossip
	a.keepWatching(next.SecretFile)
	if next.Keys, err = config.ReadKeys(next.SecretFile); err != nil || slices.EqualFunc(next.Keys, a.gossip.Keys, bytes.Equal) {
		return err
	}
	if err := a.useGossip(&next); err != nil {
		return err
	}
	a.log.WithField("file", next.SecretFile).Info("reloaded the gossip keys alone")
	return nil
}

// useGossip applies the keys and the other gossip settings that can change without a restart. g is nil without gossip.
func (a *App) useGossip(g *config.Gossip) error {
	if g == nil {
		return nil
	}
	if err := a.peers.Reconfigure(g); err != nil {
		return err
	}
	a.gossip = g
	a.useServiceKeys(g.Keys)
	return nil
}

func (a *App) followTokenFile() error {
	running, now := a.active.Load().config, a.listeners.Load()
	if running.Admin.Listen == "" || running.Admin.TokenFile == "" {
		return nil
	}
	a.keepWatching(running.Admin.TokenFile)
	next, err := a.newAdminListeners(running, now, a.observers.Load())
	sameToken := func(a, b *adminListener) bool { return a.token.Text == b.token.Text }
	if err != nil || slices.EqualFunc(next, now.admin, sameToken) {
		return err
	}
	a.listeners.Store(&listeners{requests: now.requests, admin: next})
	for _, d := range next {
		a.startAdminListener(d)
	}
	a.log.WithField("file", running.Admin.TokenFile).Info("reloaded the admin token alone")
	return nil
}

// keepWatching adds a file to those whose change causes a reload, since a refused configuration may not name it. The
// caller reads the file afterwards, so that it cannot miss a change.
func (a *App) keepWatching(path string) {
	if a.options.Read != nil {
		_, _ = a.options.Read().ReadFile(path) // the caller's own read reports errors
	}
}
