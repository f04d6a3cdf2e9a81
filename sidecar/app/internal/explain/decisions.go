package explain

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"outrider/scripting"
	"outrider/scripting/cases"
	"outrider/scripting/record"
	"outrider/sidecar/app/internal/routing"
	"outrider/sidecar/config"
	"outrider/sidecar/rollout"
)

// WriteDecisions writes the recorded decision on a request, or all of them if id is empty.
func (s Sidecar) WriteDecisions(to io.Writer, id string) error {
	script := s.Script
	switch {
	case script == nil:
		return errors.New("there is no script: the built-in rule routes requests")
	case s.Config.Script.Record == 0:
		return errors.New("no decisions are recorded: script.record is 0")
	case id == "":
		return record.Write(to, script.AllDecisions())
	}
	e, ok := script.Decision(id)
	if !ok {
		return fmt.Errorf("no decision is recorded for request %q: only the last %d are kept (script.record), none from before the last start, and fewer of large requests", id, s.Config.Script.Record)
	}
	return record.Write(to, slices.Values([]record.Entry{e}))
}

// A Replay compares recorded decisions with those of another script.
type Replay struct {
	Script  string // file name
	Version string
	Moves   record.Moves
}

// ReplayDecisions repeats recorded decisions with the script in file and the settings of c. It
// starts nothing.
func ReplayDecisions(c *config.Config, file string, entries iter.Seq[record.Entry]) (*Replay, error) {
	settings := routing.ScriptSettings(c)
	settings.File, settings.Tests = file, []string{}
	s, err := rollout.Subject(settings)
	if err != nil {
		return nil, err
	}
	fleet := cases.NewSimulatedClusters(s.Clusters)
	s.Options.Clusters = fleet
	script, err := scripting.LoadTrial(s.Source, s.Options)
	if err != nil {
		return nil, err
	}
	defer script.Close()
	r := &Replay{Script: s.Source.Name, Version: script.Version()}
	for e := range entries {
		r.Moves.AddReplay(&e, e.Replay(script, fleet))
	}
	return r, nil
}
