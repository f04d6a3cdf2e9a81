package scripting

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"outrider/scripting/internal/call/input"
	"outrider/scripting/internal/call/pathprefix"
)

// A reading says how the path of a meaning follows from the one that was sent.
type reading uint8

const (
	asSent     reading = iota
	normalized         // backends disagree on it, as on //admin
	mounted            // the same, but only because the script has removed a prefix
	respelled          // as the script spells it, such as /admin for /ADMIN
)

// path returns req.path, and notes whether it is doubtful.
func (v *view) path(r LiveRequest) string {
	rt := v.rt
	path := cmp.Or(rt.again.meaning.path, input.PropPath.Read(r, rt.Inputs))
	if rt.script.options.Guard && !rt.seen.doubtfulPath {
		rt.seen.doubtfulPath = pathprefix.MayBeAmbiguous(path) || rt.script.spellings.Respell(path) != nil
	}
	return path
}

// sentPath returns the path of the request that is being repeated.
func (rt *runtime) sentPath() string { return input.PropPath.Read(rt.repeatedView().current(), nil) }

func pathRefusal(reason string) refusal {
	return refusal{RuleAmbiguousPath, "the path is ambiguous: " + reason,
		"if your clients need such paths, set ambiguous_paths: pass, and check access with req.pathIn"}
}

// pathDoubts returns the other readings of the path of a verdict. It ends the run for one that can lead anywhere.
func (rt *runtime) pathDoubts(base *verdict) (doubts []doubt) {
	if !base.seen.doubtfulPath || base.meaning.reading == respelled || !forwards(&base.Decision) || rt.repeatedView() == nil {
		return nil
	}
	sent, isChecked := rt.sentPath(), !rt.script.options.PassAmbiguous
	add := func(paths []string, as reading, reason string) {
		for _, path := range paths {
			if m := base.meaning; path != sent {
				m.path, m.reading = path, as
				doubts = append(doubts, doubt{m, pathRefusal(reason)})
			}
		}
	}
	forwarded := appendForwarded(nil, &base.Decision, sent)
	if base.meaning.reading == asSent && isChecked {
		others, traversal := pathprefix.OtherReadings(sent, slices.ContainsFunc(forwarded, pathprefix.BeginsLikeAHost))
		if traversal && slices.ContainsFunc(forwarded, pathprefix.HasTraversal) {
			rt.refuse(pathRefusal("it has a .. segment"))
		}
		add(others, normalized, "the script decides differently on its normalized form")
	}
	if base.meaning.reading == asSent && (isChecked || base.seen.usedPathIn) {
		for _, path := range slices.DeleteFunc(forwarded, func(path string) bool { return path == sent }) {
			add(pathprefix.MountedReadings(sent, path), mounted, "without its prefix it begins with two slashes, and may lead to a path that the script refuses")
		}
	}
	if isChecked {
		add(rt.script.spellings.Respell(cmp.Or(base.meaning.path, sent)), respelled, "the script has a rule for it in another spelling")
	}
	return doubts
}

// appendForwarded appends the paths that the backends of a decision and its reactions get.
func appendForwarded(paths []string, d *Decision, sent string) []string {
	path, _, _ := strings.Cut(d.Path, "?")
	paths = append(paths, cmp.Or(path, sent))
	for i := range d.On {
		if next := &d.On[i].Decision; next.Cluster != "" {
			paths = appendForwarded(paths, next, sent)
		}
	}
	return paths
}

// reconcile reports whether base may stand beside the verdict for another reading of its path. The request counts
// toward the limits of that reading, so those of first may change.
func (rt *runtime) reconcile(first, base, other *verdict) bool {
	s := rt.script
	if other.meaning.reading == normalized {
		if others, _ := pathprefix.OtherReadings(rt.sentPath(), true); base == first && other.meaning.path == others[0] {
			first.Limit = withKeysOf(first.Limit, other.Limit)
		}
		return forwards(&other.Decision) && slices.Equal(other.clusters(), base.clusters()) && s.treatmentOf(&other.Decision) == s.treatmentOf(&base.Decision)
	}
	if !includesRates(first.Limit, other.Limit) && !includesRates(other.Limit, first.Limit) {
		return false
	}
	if other.Limit != nil && includesRates(other.Limit, first.Limit) {
		first.Limit, first.Rule = other.Limit, other.Rule // the rule names the buckets
	}
	return true
}

// isLikeAnyOtherSpelling reports whether the script's spelling of a path gets what odd ones do. The script then has no
// rule against that spelling, but one for the client's, as in a list of the only paths that it serves.
func (rt *runtime) isLikeAnyOtherSpelling(other, base *verdict) bool {
	m := other.meaning
	paths := pathprefix.OddSpellings(cmp.Or(base.meaning.path, rt.sentPath()), m.path)
	return paths != nil && !slices.ContainsFunc(paths, func(path string) bool {
		m.path = path
		odd := rt.imagine(m)
		if odd.Respond != nil && other.Respond != nil {
			return odd.Respond.Status != other.Respond.Status
		}
		return !forwards(&odd.Decision) || !forwards(&other.Decision) ||
			!slices.Equal(odd.clusters(), other.clusters()) || slices.Equal(odd.clusters(), base.clusters())
	})
}

// includesRates reports whether a list of limits has each rate of another.
func includesRates(all, wanted *Limit) bool {
	for ; wanted != nil; wanted = wanted.Next {
		l := all
		for l != nil && (l.Rate != wanted.Rate || l.Burst != wanted.Burst) {
			l = l.Next
		}
		if l == nil {
			return false
		}
	}
	return true
}

// withKeysOf returns a copy of a list of limits with the keys of another. A key may be made from the path, and all
// spellings then count as the normalized one.
func withKeysOf(limits, keys *Limit) *Limit {
	if limits == nil || keys == nil {
		return limits
	}
	l := *limits
	l.Key, l.Next = keys.Key, withKeysOf(l.Next, keys.Next)
	return &l
}

// clusters returns those of a decision. It has all of a list or a split, since the choice among them may follow from
// the path.
func (v *verdict) clusters() []string {
	if v.seen.clusters == nil {
		return []string{v.Cluster}
	}
	return v.seen.clusters
}

// treatmentOf describes what a decision and its reactions do to a request, apart from choosing clusters.
func (s *Script) treatmentOf(d *Decision) string {
	parts := []string{fmt.Sprint(d.Respond != nil, d.Path != "", s.constants(d.Path))}
	for _, edit := range d.RequestHeaders {
		parts = append(parts, fmt.Sprintf("header %s %d %s", strings.ToLower(edit.Name), len(edit.Values), s.constants(edit.Values...)))
	}
	for l := d.Limit; l != nil; l = l.Next {
		parts = append(parts, fmt.Sprintf("limit %q %q %s", d.Rule, l.Key, l))
	}
	for i := range d.On {
		parts = append(parts, fmt.Sprintf("on %s %s", d.On[i].Response, s.treatmentOf(&d.On[i].Decision)))
	}
	slices.Sort(parts)
	return fmt.Sprintf("%q", parts)
}

// constants describes those values that the script has chosen rather than computed. A computed one may quote or sign
// a part of the path, and then differs between the readings for a good reason.
func (s *Script) constants(values ...string) string {
	chosen := slices.AppendSeq([]string{"true", "false", "0", "1"}, maps.Values(s.options.Env))
	return fmt.Sprintf("%q", slices.DeleteFunc(slices.Clone(values), func(v string) bool { return !s.literals[v] && !slices.Contains(chosen, v) }))
}
