package app

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"

	"outrider/sidecar/app/internal/appsetup"
	"outrider/sidecar/app/internal/peering"
	"outrider/sidecar/config"
)

// A restartRule describes a change that a reload cannot apply. keys and when are its row in docs/guides/reload.md.
type restartRule struct {
	keys, when string
	broken     error // nil unless the new configuration makes that change
}

// needsRestart returns an error that names the settings that cannot change at runtime, or nil.
func needsRestart(setup *appsetup.Setup, old, c *config.Config) (err error) {
	for _, rule := range restartRules(setup, old, c) {
		err = errors.Join(err, rule.broken)
	}
	return err
}

// restartRules returns all rules, applied to a change from old to c.
func restartRules(setup *appsetup.Setup, old, c *config.Config) []restartRule {
	runsApp := c.Process != nil
	before, after := cmp.Or(old.Outbound, new(config.Outbound)), cmp.Or(c.Outbound, new(config.Outbound))
	movesOutbound := (old.Outbound == nil) != (c.Outbound == nil) || before.Listen != after.Listen
	return []restartRule{
		{"`state_dir`", "always", changedIf(old.StateDir != c.StateDir, "state_dir")},
		{
			"`app`", "if the sidecar runs the app",
			changedIf((old.Process != nil || runsApp) && (old.App != c.App || !reflect.DeepEqual(old.Process, c.Process)), "app"),
		},
		{
			"`gossip`", "to add or remove it, to change `listen`, `advertise`, `label`, `scope` or `share_loopback`, or to switch between a key and none",
			changedIf(!peering.SameNetwork(old.Gossip, c.Gossip), "gossip"),
		},
		{"`name`", "with gossip", changedIf(old.Name != c.Name && c.Gossip != nil, "name")}, // part of the identity that peers know
		{"`service`", "to add or remove it, or to change `name` or `listen`", changedIf(!sameService(old.Service, c.Service), "service")},
		{"`service.calls`", "to turn a cluster with backends into a service, or the reverse", changedDiscovery(old, c)},
		{
			"`outbound`", "if the sidecar runs the app: to add or remove it, or to change `listen`, `http` or `runtimes`",
			errorIf(runsApp && (movesOutbound || before.HTTP != after.HTTP || before.Runtimes != after.Runtimes),
				"`outbound` has changed, and with it the app's environment, which requires a restart"),
		},
		{"`outbound.ca_file`", "always", changedIf(c.Outbound != nil && before.CAFile != after.CAFile, "outbound.ca_file")},
		{
			"`outbound.runtimes`", "to turn it on beside `ca_file`",
			errorIf(old.Outbound != nil && after.CAFile != "" && after.Runtimes && !before.Runtimes,
				"`outbound.runtimes` was turned on, which requires a restart"),
		},
		{
			"`outbound.listen`", "if the sidecar's own proxy variables name the new address",
			errorIf(movesOutbound && setup.WouldProxyItself(c),
				"the sidecar's own requests use `outbound.listen` as their proxy, so listening there requires a restart"),
		},
		{
			"`intercept`, `cassette`", "for the first intercepted cluster, if the sidecar runs the app or has no `outbound.ca_file`",
			errorIf(c.Intercepts() && !setup.CanIntercept(c),
				"the first intercepted cluster requires a restart, because the app has to trust the sidecar's certificates"),
		},
	}
}

// changedDiscovery returns an error if a cluster changes between configured backends and the replicas of a service.
// No request may meet the backends of one with the TLS of the other.
func changedDiscovery(old, c *config.Config) error {
	for i := range c.Clusters {
		after := &c.Clusters[i]
		if before := old.Cluster(after.Name); before != nil && before.Discovered != after.Discovered {
			return fmt.Errorf("cluster %s changes between configured backends and service.calls, which requires a restart", after.Name)
		}
	}
	return nil
}

func changedIf(changed bool, key string) error {
	return errorIf(changed, "`"+key+"` has changed, which requires a restart")
}

func errorIf(condition bool, message string) error {
	if !condition {
		return nil
	}
	return errors.New(message)
}
