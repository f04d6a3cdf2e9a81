package app

import (
	"errors"
	"os"

	"outrider/sidecar/app/internal/supervisor"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/config"
)

// ErrAppEnded is the reason to stop after the app has ended by itself.
var ErrAppEnded = errors.New("the app has ended")

// ExitError is returned by Run if the app has failed or was interrupted.
type ExitError = supervisor.ExitError

// newSupervisor returns nil if the configuration has no command.
func (a *App) newSupervisor(c *config.Config) (*supervisor.Supervisor, error) {
	return supervisor.New(c, supervisor.Options{
		Log: a.log, Environment: a.options.Environment, Variables: a.outboundVariables, ShuttingDown: a.shuttingDown.Load,
		Terminal: a.options.Terminal, Ports: a.options.Ports,
		Clusters: func() *upstream.Set { return a.clusters.Current() },
		Ordinary: func() bool { return a.proxy.Ordinary() > 0 },
		OnChange: func() {
			for name, u := range a.clusters.Current().ByName {
				if u.HasApp() {
					a.clusters.UpdateChecks(name)
				}
			}
			a.readinessChanged()
		},
	})
}

// Forward sends a signal to the app, if this sidecar runs it.
func (a *App) Forward(s os.Signal) { a.own.Forward(s) }

// Kill ends the app and its descendants at once, if this sidecar runs it.
func (a *App) Kill() { a.own.Kill() }
