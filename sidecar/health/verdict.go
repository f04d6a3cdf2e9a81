package health

import "outrider/sidecar/cluster"

// verdict returns whether requests may go to a backend; nothing else decides that, and none of its
// inputs comes from peers. A backend is down if checks or requests say so, and neither makes up for
// the other. A pending one, which is new, has not passed a check yet.
func verdict(checks Streak, pending bool, requests stage) cluster.State {
	switch {
	case checks.Down, requests == ejected:
		return cluster.Down
	case pending:
		return cluster.Pending
	case requests == onTrial:
		return cluster.Trial
	}
	return cluster.Up
}

// ranked returns the state of a backend with a verdict. One that is up may be picked after the others.
func ranked(verdict cluster.State, draining, suspect bool) cluster.State {
	switch {
	case verdict != cluster.Up:
		return verdict
	case draining:
		return cluster.Draining
	case suspect:
		return cluster.Suspect
	}
	return cluster.Up
}
