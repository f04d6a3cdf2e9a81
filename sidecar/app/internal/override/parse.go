package override

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"outrider/scripting"
	"outrider/scripting/record"
	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/routing"
)

// newOverride checks and converts an override. It has no id and no destination yet.
func newOverride(wanted *admin.Override, clusters, selectable []string) (*override, error) {
	o := &override{match: wanted.Match, times: int64(wanted.Times), until: time.Now().Add(defaultOverrideTime)}
	if err := checkOverrideMatch(&o.match, selectable); err != nil {
		return nil, err
	}
	for _, c := range o.match.Conditions() {
		switch err := c.Check(); {
		case err != nil:
			return nil, err
		case c.InBody():
			o.inBody = append(o.inBody, c)
		default:
			o.inHead = append(o.inHead, c)
		}
	}
	switch {
	case wanted.Times < 0:
		return nil, fmt.Errorf("times is %d; write the number of requests, or leave it out for any number", wanted.Times)
	case wanted.For > longestOverrideTime:
		return nil, fmt.Errorf("for is %s; the limit is %s, because overrides are temporary; put permanent rules in the script", wanted.For, longestOverrideTime)
	case wanted.For > 0:
		o.until = time.Now().Add(wanted.For)
	}
	if wanted.Decision != nil {
		var err error
		if o.decision, err = scripting.ParseDecision(wanted.Decision); err != nil {
			return nil, err
		}
	}
	if o.redirects = wanted.To != ""; o.decision.Fault != nil {
		o.injection = routing.Injection(o.decision.Fault, "")
		o.injection.Until = o.until
	}
	if err := admin.CheckCluster(o.decision.Cluster, clusters); err != nil {
		return nil, err
	}
	if wanted.To != "" && o.decision.Respond != nil {
		return nil, errors.New("respond and to are mutually exclusive: a request that the sidecar answers is not forwarded")
	}
	if o.effect = describeEffect(&o.decision, wanted.To); o.effect == "" {
		return nil, errors.New("this override has no effect: add respond, fault, to, cluster, path, requestHeaders, responseHeaders, timeout or limit")
	}
	o.public, o.size = o.match.WithoutValues(), sizeOf(o, wanted.Decision)
	return o, nil
}

// sizeOf estimates the memory of an override from its texts and the number of their parts.
func sizeOf(o *override, decision []byte) int64 {
	const (
		fixed = 2 << 10
		part  = 256 // a condition or a header, in the lists and maps that hold it
	)
	parts := len(o.inHead) + len(o.inBody) + len(o.decision.RequestHeaders) + len(o.decision.ResponseHeaders) + len(o.decision.Edits())
	if r := o.decision.Respond; r != nil {
		parts += len(r.Header)
	}
	return int64(fixed + parts*part + len(o.match.String()) + len(o.effect) + len(decision))
}

func checkOverrideMatch(m *admin.OverrideMatch, clusters []string) error {
	m.Method = strings.ToUpper(m.Method)
	return cmp.Or(admin.CheckCluster(m.Cluster, clusters), admin.CheckHostPattern(m.Host, clusters), admin.CheckPathPattern(m.Path))
}

// describeEffect describes the changes to a decision, without values that may be credentials; it
// returns "" if there are none.
func describeEffect(d *scripting.Decision, to string) string {
	var words []string
	add := func(is bool, word string) {
		if is {
			words = append(words, word)
		}
	}
	if d.Fault != nil {
		add(true, d.Fault.String())
	}
	if d.Respond != nil {
		add(true, "respond "+strconv.Itoa(d.Respond.Status))
	}
	add(d.Cluster != "", "cluster "+d.Cluster)
	add(to != "", "to "+to)
	for _, e := range record.Effects(*d) {
		switch e.Key {
		case "fault", "respond.headers", "respond.body", "limit.key", "limit.respond.headers", "limit.respond.body": // named above, or perhaps a credential
		case "requestHeaders", "responseHeaders":
			add(true, strings.TrimSuffix(e.Key, "Headers")+" header "+e.Name)
		case "responseEdits":
			add(true, "response edits")
		case "hashKey":
			add(true, "hash key")
		default:
			add(true, e.Key+" "+e.Text)
		}
	}
	return strings.Join(slices.DeleteFunc(slices.Compact(words), func(word string) bool { return word == "" }), ", ")
}
