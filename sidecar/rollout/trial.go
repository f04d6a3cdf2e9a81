package rollout

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
)

// A trial is a disposable copy of a version, which repeats requests. It has no access to the runtimes that serve.
type trial struct {
	script *scripting.Trial
	hash   string
	config *Configuration
	limit  time.Duration // of one call
}

// newTrial returns a trial of the version. The caller closes it.
func (s *version) newTrial() *trial { return &trial{s.script.NewTrial(), s.hash, s.config, s.limit()} }

// prepareTrials creates the runtimes of trials ahead of their first calls.
func prepareTrials(all ...*trial) {
	for _, t := range all {
		_ = t.script.Prepare() // a call tries again, and reports the error
	}
}

// closeTrials closes trials in the background. That waits for their watchdogs, and the caller may hold changing.
func (v *Versions) closeTrials(all ...*trial) {
	for _, t := range all {
		v.tasks.Go(t.script.Close)
	}
}

// repeat decides on a copy of a request again, with only the inputs in the copy.
func (t *trial) repeat(c requestCopy) scripting.Decision {
	return t.decide(c, func(r scripting.Request) scripting.Decision { return t.script.Decide(r, scripting.CallOptions{}) })
}

// decide makes one call of the trial's script. It returns even if the call is stuck.
func (t *trial) decide(c requestCopy, call func(scripting.Request) scripting.Decision) scripting.Decision {
	if err := t.script.Prepare(); err != nil { // the limit does not cover the top-level code
		return scripting.Decision{Outcome: scripting.Exception, Err: err}
	}
	if d, returned := decideAside(call, t.limit, c, nil); returned {
		return d
	}
	return scripting.Decision{Outcome: scripting.Timeout, Err: errNoReturn}
}

// replay repeats a recorded decision with the clusters of the version's configuration. It also returns the
// cluster for lack of which the request fails; "" if there is none.
func (t *trial) replay(e *record.Entry) (replayed record.Replay, missing string) {
	clusters, entry := &missingClusters{LiveClusters: t.config.Clusters}, *e
	isRemoved := func(h record.Health) bool { return !hasCluster(t.config.Clusters, h.Name) }
	entry.Clusters, entry.ClusterNames = slices.DeleteFunc(slices.Clone(e.Clusters), isRemoved), nil
	replayed = entry.Replay(t.script, clusters)
	sought, decided := clusters.all(), e.Decision.Cluster
	switch {
	case len(replayed.Unknown) == 0 && failsClient(replayed.Decision) && len(sought) > 0:
		missing = sought[len(sought)-1]
	case len(replayed.Unknown) > 0 && e.Version == t.hash && e.Decision.Outcome == scripting.OK.String() && decided != "" && !hasCluster(t.config.Clusters, decided):
		missing = decided // it cannot be repeated, but the same code has chosen this cluster
	}
	return replayed, missing
}

// failsRegardless returns an error if the version fails on a record without any part of a request: before it has read
// anything that varies, or for lack of a variable. That needs no recorded decisions, so a start and a reload agree on it.
func (t *trial) failsRegardless() error {
	var healthy []cases.Cluster
	for _, name := range t.config.Clusters.Names() {
		healthy = append(healthy, cases.Cluster{Name: name, Backends: []string{name}})
	}
	var replayed record.Replay
	d := t.decide(requestCopy{}, func(scripting.Request) scripting.Decision {
		replayed = new(record.Entry).Replay(t.script, cases.NewSimulatedClusters(healthy))
		return scripting.Decision{}
	})
	if d.Err != nil { // the call is stuck, or the machine is too busy to tell
		return nil
	}
	isCertain := replayed.Unknown == nil && replayed.Shares == nil
	switch {
	case errors.Is(replayed.Err, scripting.ErrMissingVariable):
		return replayed.Err
	case isCertain && replayed.Decision.Outcome == scripting.Exception.String():
		return fmt.Errorf("every request fails: %w", t.config.Settings.secrets().Masker().Err(replayed.Err))
	}
	return nil
}

// failsHomePage reports whether the version fails on GET /. The faulty line may come after a subrequest, which gets 401.
func (t *trial) failsHomePage() bool {
	request, err := cases.NewRequest(cases.RequestSpec{Line: "GET /"})
	if err != nil {
		panic(err) // the line is valid
	}
	refuse := func(scripting.Question) string { return scripting.NewAnswer(http.StatusUnauthorized, nil, nil) }
	d := t.decide(requestCopy{}, func(scripting.Request) scripting.Decision {
		return t.script.Decide(request, scripting.CallOptions{Answer: refuse})
	})
	return isVersionsFault(d.Outcome)
}

// serves reports whether the version serves a recorded request that another one fails for lack of a cluster.
func (t *trial) serves(e *record.Entry, missing string) bool {
	replayed, missingToo := t.replay(e)
	return missingToo != missing && (len(replayed.Unknown) > 0 || !failsClient(replayed.Decision))
}
