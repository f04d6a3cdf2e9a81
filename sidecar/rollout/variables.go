package rollout

import (
	"fmt"
	"slices"
	"strings"
)

// This file has the rules for variables that code names and its configuration does not list. Code has lost such a
// variable if it has ever had a value for it. A guard may then skip its check.

// noteVariables updates neverSet for a version that is about to serve, and for all others with its code.
func (h history) noteVariables(next *version) {
	never := next.unsetVariables()
	if before := h.last(func(r *retained) bool { return r.code == next.code }); before != nil {
		never = slices.DeleteFunc(never, func(name string) bool { return !slices.Contains(before.neverSet, name) })
	}
	next.neverSet = never
	for _, r := range h {
		if r.code == next.code {
			r.neverSet = never
		}
	}
}

// unsetVariables returns the variables that the code names and that have no value.
func (s *version) unsetVariables() []string {
	return slices.DeleteFunc(s.script.Variables(), s.config.Settings.isSet)
}

func (s Settings) isSet(variable string) bool {
	_, is := s.Env[variable]
	return is
}

// dispensable returns the variables that a version can do without, in the form of namesOf: those for which its code
// has never had a value, or runs without one now. active is nil at a start.
func (s *version) dispensable(active *version) []string {
	if active != nil && s.code == active.code {
		return asMissing(active.unsetVariables())
	}
	return asMissing(s.neverSet)
}

// asMissing returns variables in the form of namesOf.
func asMissing(variables []string) (names []string) {
	for _, name := range variables {
		names = append(names, "variable "+name)
	}
	return names
}

// newlyUnlisted returns an error if the code of a version names a variable that its configuration does not
// list, unless that is dispensable, or the active version lacks it too. active is nil at a start.
func (s *version) newlyUnlisted(active *version) error {
	excused := s.dispensable(active)
	if active != nil {
		excused = append(excused, namesOf(active.script.Unlisted())...)
	}
	return firstNew(s.script.Unlisted(), excused)
}

// unlistedSince returns an error if a restored guard has lost a variable that was listed before the restart.
func (s *version) unlistedSince(saved *state) error {
	if saved.Unlisted == nil || !s.guard && !s.isGuard() {
		return nil
	}
	return firstNew(s.script.Unlisted(), append(s.dispensable(nil), saved.Unlisted...))
}

// halfRenamedSecret returns an error if a version names an unlisted variable and also leaves a secret unread. A
// secret that the active version does not name either may be read by a computed name, so it counts only if
// the unlisted variable has been a secret until now.
func (s *version) halfRenamedSecret(active *version) error {
	unlisted := s.newlyUnlisted(active)
	if unlisted == nil {
		return nil
	}
	wasSecret := slices.ContainsFunc(asMissing(active.config.Settings.Secrets), func(name string) bool {
		return slices.Contains(namesOf(s.script.Unlisted()), name)
	})
	for _, secret := range s.unreadSecrets() {
		if wasSecret || !slices.Contains(active.unreadSecrets(), secret) {
			return fmt.Errorf("the script does not read the secret %s, which may have been renamed in only one file: %w", secret, unlisted)
		}
	}
	return nil
}

// unreadSecrets returns those of script.secrets that the code does not name.
func (s *version) unreadSecrets() []string {
	named := s.script.Variables()
	return slices.DeleteFunc(slices.Clone(s.config.Settings.Secrets), func(secret string) bool { return slices.Contains(named, secret) })
}

// mayAdmitEveryone returns an error if an earlier version is a guard that has lost a variable. It does not advise
// to list the variable, because that alone would not bring its value back.
func (s *version) mayAdmitEveryone(active *version) error {
	dispensable := s.dispensable(active)
	lost := slices.DeleteFunc(namesOf(s.script.Unlisted()), func(name string) bool { return slices.Contains(dispensable, name) })
	if len(lost) == 0 || !s.isGuard() {
		return nil
	}
	slices.Sort(lost)
	return fmt.Errorf("version %s is a guard that has lost the %s, so it may let everyone in", s.hash, strings.Join(slices.Compact(lost), " and the "))
}
