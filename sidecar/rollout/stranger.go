package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"outrider/scripting"
	"outrider/scripting/cases"
)

// carriesOwnCalls reports whether a listener is one of those on which the app calls others, by the names that the
// configuration and `outrider init` give them. No stranger gets there.
func carriesOwnCalls(listener string) bool {
	return listener == "out" || listener == scripting.OutboundListener
}

// entrances returns the names of the listeners on which a stranger reaches the script.
func (c *Configuration) entrances() []string {
	return slices.DeleteFunc(slices.Clone(c.Settings.ListenerNames), func(name string) bool {
		return carriesOwnCalls(name) || !slices.ContainsFunc(c.Listeners, func(described string) bool { return strings.HasPrefix(described, name+" (") })
	})
}

// visit returns what the trial does for a stranger; nothing if the call is stuck.
func (t *trial) visit(listener string, at scripting.Prefix) cases.Visit {
	visits := t.asStranger(listener, 1, func(s cases.Stranger) []cases.Visit {
		v, _ := s.Visit(at) // no client can request a path that it rejects
		return []cases.Visit{v}
	})
	return append(visits, cases.Visit{})[0]
}

// asStranger makes up to so many visits. It returns none if one of them is stuck.
func (t *trial) asStranger(listener string, most int, visit func(cases.Stranger) []cases.Visit) []cases.Visit {
	var visits []cases.Visit
	patient := *t
	patient.limit *= time.Duration(most)
	if d := patient.decide(requestCopy{}, func(scripting.Request) scripting.Decision {
		visits = visit(cases.Stranger{Trial: t.script, Listener: listener})
		return scripting.Decision{}
	}); d.Err != nil {
		return nil
	}
	return visits
}

// lacksToken returns an error if the home page fails, because the configuration lacks a token that the script checks.
func (t *trial) lacksToken() error {
	for _, listener := range t.config.entrances() {
		if v := t.visit(listener, scripting.Prefix{Path: "/"}); v.LacksToken && v.Decision.Outcome == scripting.Exception {
			return fmt.Errorf("GET / fails: %w", t.config.Settings.secrets().Masker().Err(v.Decision.Err))
		}
	}
	return nil
}

// checkEntrances returns an error if a guard keeps strangers out only on a listener that a configuration lacks, as
// after that was renamed. Sidecars with different listeners may share a script that names each of them.
func (v *Versions) checkEntrances(s *version, c *Configuration) error {
	named, entrances := s.script.NamedListeners(), c.entrances()
	unnamed := slices.IndexFunc(entrances, func(name string) bool {
		return !slices.ContainsFunc(named, func(l scripting.NamedListener) bool { return l.Name == name })
	})
	missing := slices.DeleteFunc(named, func(l scripting.NamedListener) bool {
		return carriesOwnCalls(l.Name) || slices.Contains(c.Settings.ListenerNames, l.Name)
	})
	if !s.isGuard() || unnamed < 0 || len(missing) == 0 {
		return nil
	}
	t := s.newTrial()
	defer v.closeTrials(t)
	for _, l := range missing {
		for _, there := range t.asStranger(l.Name, cases.MaxVisited, func(s cases.Stranger) []cases.Visit {
			visits, _, _ := s.VisitAll() // those before an error count
			return visits
		}) {
			refuses := func(listener string) bool { return new(t.visit(listener, there.At)).IsRefused() }
			if there.IsRefused() && !slices.ContainsFunc(entrances, refuses) {
				return fmt.Errorf("%s: the guard keeps strangers out of %s only on the listener %q, which does not exist, so they would get in on %q; "+
					"correct the name, or name %[4]q in the script too if it is meant to be open", l.Place, describePrefix(there.At), l.Name, entrances[unnamed])
			}
		}
	}
	return nil
}

func describePrefix(at scripting.Prefix) string {
	if at.Secret {
		return "a secret or computed prefix"
	}
	return cases.EscapePath(at.Path)
}
