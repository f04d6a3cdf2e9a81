package app

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// gaps collects the requests that cassettes have missed, for the last lines of the log. Its methods may be
// called from any goroutine, and its zero value is ready.
type gaps struct {
	mu         sync.Mutex            // guards the fields below
	unrecorded map[string]unrecorded // by the file of the cassette
	skipped    string                // the warning about the first call to the host of a cassette that could not use it
}

// unrecorded describes the requests that one cassette has neither played nor recorded.
type unrecorded struct {
	count int
	first string // with the reason
}

// addUnrecorded implements proxy.Options.OnUnrecorded.
func (g *gaps) addUnrecorded(file, request, reason string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.unrecorded == nil {
		g.unrecorded = make(map[string]unrecorded)
	}
	u := g.unrecorded[file]
	if u.count++; u.count == 1 {
		u.first = request + ": " + reason
	}
	g.unrecorded[file] = u
}

// addSkipped implements outbound.Options.OnSkippedCassette.
func (g *gaps) addSkipped(warning string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.skipped = cmp.Or(g.skipped, warning)
}

func (g *gaps) warnings() (all []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.skipped != "" {
		all = append(all, g.skipped)
	}
	for _, file := range slices.Sorted(maps.Keys(g.unrecorded)) {
		u := g.unrecorded[file]
		all = append(all, fmt.Sprintf("the cassette %s has neither played nor recorded %d of its requests; the first was %s", file, u.count, u.first))
	}
	return all
}

// reportGaps warns, at the end, of the calls that have missed the sidecar or their cassette. With
// Options.Strict it also returns them, since the level of the log may hide warnings.
func (a *App) reportGaps() error {
	var printed []string // the app has printed these itself, so only a strict run repeats them
	if a.options.Strict {
		printed = a.setup.ModuleWarnings()
	}
	all := slices.Concat(a.arrivals.Missed(a.active.Load().config, a.options.Environment), printed, a.gaps.warnings())
	for _, warning := range all {
		a.log.Warn(warning)
	}
	if len(all) == 0 || !a.options.Strict {
		return nil
	}
	return fmt.Errorf("--strict fails this run:\n  %s", strings.Join(all, "\n  "))
}
