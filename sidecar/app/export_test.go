package app

import "time"

// SetHopTimeout sets the time that a peer has for a hop report. It must be called before Run.
func (a *App) SetHopTimeout(limit time.Duration) { a.hopTimeout = limit }

// ReadyPeers returns the number of peers that have announced a script and are ready.
func (a *App) ReadyPeers() (n int) {
	_, peers := a.peers.Rollouts()
	for _, p := range peers() {
		if p.Ready {
			n++
		}
	}
	return n
}

// SetAppStartWait sets the time for which capture addresses wait for the app's first start. It must be called before Run.
func (a *App) SetAppStartWait(limit time.Duration) { a.captures.firstStart = limit }

// SetGrace replaces the default of shutdown.grace. It must be called before Run.
func (a *App) SetGrace(grace time.Duration) { a.active.Load().config.Shutdown.Grace = grace }
