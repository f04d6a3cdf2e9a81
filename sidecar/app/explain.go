package app

import (
	"io"
	"iter"

	"outrider/scripting/record"
	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/explain"
	"outrider/sidecar/config"
)

// A Question is a hypothetical request, and what is down when it arrives.
type Question = explain.Question

// A Replay compares recorded decisions with those of another script.
type Replay = explain.Replay

// Explain returns the decision that a sidecar with this configuration would make. It starts
// nothing and connects to no backend.
func Explain(c *config.Config, q Question) (*admin.Explanation, error) { return explain.Offline(c, q) }

// ReplayDecisions repeats recorded decisions with the script in file and the settings of c.
func ReplayDecisions(c *config.Config, file string, entries iter.Seq[record.Entry]) (*Replay, error) {
	return explain.ReplayDecisions(c, file, entries)
}

// Explain implements admin.Sidecar.
func (a *App) Explain(q admin.ExplainRequest) (*admin.Explanation, error) {
	return a.explained().Explain(q)
}

// ExplainRecorded implements admin.Sidecar.
func (a *App) ExplainRecorded(id string) (*admin.Explanation, error) {
	return a.explained().Recorded(id)
}

// WriteDecisions implements admin.Sidecar.
func (a *App) WriteDecisions(to io.Writer, id string) error {
	return a.explained().WriteDecisions(to, id)
}

func (a *App) explained() explain.Sidecar {
	now := a.active.Load()
	return explain.Sidecar{Config: now.config, Script: now.route.Versions(), Clusters: a.clusters, Overrides: a.overrides, Requests: a.observers.Load().recent, Waits: &a.waits}
}
