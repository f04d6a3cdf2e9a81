package app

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
