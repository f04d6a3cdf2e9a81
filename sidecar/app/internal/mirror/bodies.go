package mirror

import (
	"cmp"
	"slices"

	"outrider/sidecar/admin"
	"outrider/sidecar/internal/report/telemetry"
	"outrider/sidecar/internal/wire/bodydiff"
	"outrider/sidecar/proxy"
)

// bodyCounts counts the responses with the same status by their rule, and by the result for their bodies.
type bodyCounts map[string]*admin.BodyCounts

// add counts a response, and returns the name under which its rule is counted.
func (all *bodyCounts) add(c *proxy.Copied) (rule string) {
	if *all == nil {
		*all = bodyCounts{}
	}
	if rule = c.Rule; (*all)[rule] == nil && len(*all) >= telemetry.MaxRules {
		rule = telemetry.OtherRule
	}
	if (*all)[rule] == nil {
		(*all)[rule] = new(admin.BodyCounts)
	}
	countBody((*all)[rule], c)
	return rule
}

func countBody(n *admin.BodyCounts, c *proxy.Copied) {
	switch {
	case c.StatusOnly:
		n.StatusOnly++
	case c.NotCompared != nil:
		n.NotCompared++
	case len(c.Differences) > 0:
		n.Different++
	default:
		n.Same++
	}
}

// bodies counts the results for bodies, and groups their differences by rule and field.
type bodies struct {
	total  admin.BodyCounts
	byRule bodyCounts
	groups []group
	more   bool // A difference has found no room in groups.
}

type group struct {
	groupKey
	admin.BodyDifference
}

type groupKey struct {
	rule, field string
	left, right bodydiff.Type
	notCompared string // the reason, in place of a field and its types
}

func (b *bodies) add(c *proxy.Copied, mirror string, log *Log) {
	countBody(&b.total, c)
	rule := b.byRule.add(c)
	if c.NotCompared != nil {
		why := c.NotCompared.Error()
		b.addTo(groupKey{rule: rule, notCompared: why}, c, func() admin.BodyDifference {
			return admin.BodyDifference{Text: "not compared, because " + why}
		})
	}
	for _, d := range c.Differences {
		b.addTo(groupKey{rule: rule, field: d.Field, left: d.Left, right: d.Right}, c, func() admin.BodyDifference {
			return admin.BodyDifference{Field: d.Field, Text: describeTypes(&d, mirror), Example: log.example(&d)}
		})
	}
}

// addTo counts a request in a group. It calls create only for the group's first request.
func (b *bodies) addTo(key groupKey, c *proxy.Copied, create func() admin.BodyDifference) {
	i := slices.IndexFunc(b.groups, func(g group) bool { return g.groupKey == key })
	if i < 0 && len(b.groups) == maxGroups {
		b.more = true
		return
	}
	if i < 0 {
		i, b.groups = len(b.groups), append(b.groups, group{key, create()})
	}
	g := &b.groups[i]
	g.Requests, g.Samples = g.Requests+1, addSample(g.Samples, c)
}

// withheldField takes the place of a field for a reader without the token, because keys can be users' data.
const withheldField = "(the field needs the admin token)"

func (b *bodies) status(reader admin.Reader, log *Log) admin.MirrorBodies {
	shown := admin.MirrorBodies{BodyCounts: b.total, More: b.more, Differences: []admin.BodyDifference{}}
	for _, g := range b.groups {
		d, n := g.BodyDifference, b.byRule[g.rule]
		d.Rule, d.Of, d.Field, d.Samples = g.rule, n.Same+n.Different, log.Mask(d.Field), log.maskAll(d.Samples)
		if g.notCompared != "" {
			d.Of += n.NotCompared
		}
		if reader != admin.Operator && d.Field != "" {
			d.Field = withheldField
		}
		if reader != admin.Operator || !log.KeepsBodies() {
			d.Example = ""
		}
		shown.Differences = append(shown.Differences, d)
	}
	slices.SortStableFunc(shown.Differences, func(a, b admin.BodyDifference) int { return cmp.Compare(b.Requests, a.Requests) })
	return shown
}
