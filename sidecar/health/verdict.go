package health

import "outrider/sidecar/cluster"

// claimSummary combines the peers' claims about a backend.
type claimSummary struct {
	Down      bool // an open claim counts as a failure before our last one
	Suspected bool // a claim has raised a suspicion, which no check has ended
	Draining  bool // its owner asks for no new requests
}

// verdict returns the state that follows from all evidence; nothing else decides. Our
// own evidence comes first: a backend is down if checks or requests say so, and neither
// makes up for the other. A peer's claim counts as one failure towards Fall, but only
// next to at least one failure of our own; alone it makes the backend a suspect.
//
// A pending target, which is new, has not passed a check yet.
func verdict(own Streak, pending bool, requests stage, peers claimSummary) cluster.State {
	switch {
	case own.Down, requests == ejected:
		return cluster.Down
	case downWithClaim(own, peers):
		return cluster.Down
	case pending:
		return cluster.Pending
	case requests == onTrial:
		return cluster.Trial
	case peers.Draining:
		return cluster.Draining
	case peers.Suspected, requests == suspected:
		return cluster.Suspect
	}
	return cluster.Up
}

// downWithClaim reports whether a peer's claim is the last failure that was missing.
func downWithClaim(own Streak, peers claimSummary) bool {
	return !own.Down && peers.Down && own.Bad > 0 && own.Bad+1 >= own.Fall
}
