package app

import (
	"errors"
	"os"
	"time"

	"outrider/sidecar/app/internal/supervisor"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/health"
)

// ErrAppEnded is the reason to stop after the app has ended by itself.
var ErrAppEnded = errors.New("the app has ended")

// ExitError is returned by Run if the app has failed or was interrupted.
type ExitError = supervisor.ExitError

// newSupervisor returns nil if the configuration has no command.
func (a *App) newSupervisor(c *config.Config) (*supervisor.Supervisor, error) {
	own := func() *upstream.Cluster { return a.clusters.Current().ByName[upstream.AppCluster] }
	return supervisor.New(c, supervisor.Options{
		Log: a.log, Environment: a.options.Environment, Variables: a.outboundVariables, ShuttingDown: a.shuttingDown.Load,
		Terminal: a.options.Terminal, Ports: a.options.Ports,
		CheckTimeout: func() time.Duration { return own().Config.Check.Timeout },
		Cluster:      func() *cluster.Cluster { return own().Cluster },
		Checker:      func(b *cluster.Backend) health.Checker { return own().Readiness(b) },
		Ordinary:     func() bool { return a.proxy.Ordinary() > 0 },
		OnChange: func() {
			if own() != nil { // a worker has none
				a.clusters.UpdateChecks(upstream.AppCluster)
			}
			a.readinessChanged()
		},
	})
}

// Forward sends a signal to the app, if this sidecar runs it.
func (a *App) Forward(s os.Signal) { a.own.Forward(s) }

// Kill ends the app and its descendants at once, if this sidecar runs it.
func (a *App) Kill() { a.own.Kill() }
