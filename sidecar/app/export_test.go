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
