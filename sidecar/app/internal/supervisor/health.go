package supervisor

import (
	"slices"

	"outrider/sidecar/cluster"
)

// setHealth sets the state of the app's backends, which get no health checks while it does not run.
func (s *Supervisor) setHealth(state cluster.State) {
	for u, b := range s.backends() {
		if s.Running() || len(u.BesideApp()) == 0 { // see yieldToOtherBackends
			u.SetState(b.Addr(), state)
		}
	}
}

// isDown reports whether the app's health keeps requests from it.
func (s *Supervisor) isDown() bool {
	backends := s.cluster().Backends()
	return len(backends) > 0 && !slices.ContainsFunc(backends, func(b *cluster.Backend) bool { return b.State() != cluster.Down })
}

// isHealthy reports whether the app can start and is not down. Only then does the sidecar answer checks for it.
func (s *Supervisor) isHealthy() bool { return s.Ready() == nil && !s.isDown() }

// restart stops an app that is down, which starts it again.
func (s *Supervisor) restart() {
	s.options.Log.Warn("the app is down and has served no request for app.idle, so it is restarted")
	s.mu.Lock()
	s.restarting = true
	s.mu.Unlock()
	s.command.Sleep()
}

func (s *Supervisor) isRestarting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.restarting
}
