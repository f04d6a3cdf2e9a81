package history

import (
	"cmp"
	"iter"
	"slices"

	"outrider/scripting/record"
	"outrider/sidecar/admin"
)

const (
	minCommon       = 3   // failed requests below which a common value proves little
	maxCommon       = 3   // inputs for each group
	maxCommonValue  = 100 // bytes; longer values are left out
	maxCommonOthers = .5  // share of the other requests that may have the same value
)

// commonInputs finds what the script read of all failed requests in a group, and of few others: a
// tenant, a path, a client. groups contains the UIDs of the failed requests.
func commonInputs(groups [][]uint64, entries iter.Seq[record.Entry]) [][]admin.CommonInput {
	groupOf := make(map[uint64]int)
	for i, ids := range groups {
		for _, id := range ids {
			groupOf[id] = i
		}
	}
	others, failed := newInputCounts(), make([]inputCounts, len(groups))
	for i := range failed {
		failed[i] = newInputCounts()
	}
	for e := range entries {
		if i, ok := groupOf[e.UID]; ok {
			failed[i].add(&e)
		} else {
			others.add(&e)
		}
	}
	all := make([][]admin.CommonInput, len(groups))
	for i := range failed {
		all[i] = failed[i].common(&others)
	}
	return all
}

// inputCounts counts requests by the inputs that the script read.
type inputCounts struct {
	requests int
	with     map[admin.CommonInput]int
}

func newInputCounts() inputCounts { return inputCounts{with: make(map[admin.CommonInput]int)} }

func (c *inputCounts) add(e *record.Entry) {
	c.requests++
	count := func(what, value string) {
		if len(value) <= maxCommonValue {
			c.with[admin.CommonInput{What: what, Value: value}]++
		}
	}
	for _, one := range []struct {
		what  string
		value *string
	}{{"method", e.Read.Method}, {"path", e.Read.Path}, {"host", e.Read.Host}, {"ip", e.Read.IP}, {"listener", e.Read.Listener}, {"peer", e.Read.Peer}} {
		if one.value != nil {
			count(one.what, *one.value)
		}
	}
	for kind, fields := range map[string][]record.Field{"header ": e.Read.Headers, "cookie ": e.Read.Cookies} {
		for _, f := range fields {
			if !f.Absent && !f.Hidden {
				count(kind+f.Name, f.Value)
			}
		}
	}
}

// common returns the inputs that all requests have and few others, the rarest among those first.
func (c *inputCounts) common(others *inputCounts) (all []admin.CommonInput) {
	if c.requests < minCommon || others.requests < minCommon {
		return nil
	}
	for input, n := range c.with {
		if n == c.requests && float64(others.with[input]) <= maxCommonOthers*float64(others.requests) {
			all = append(all, input)
		}
	}
	slices.SortFunc(all, func(a, b admin.CommonInput) int {
		return cmp.Or(cmp.Compare(others.with[a], others.with[b]), cmp.Compare(a.What, b.What))
	})
	return all[:min(len(all), maxCommon)]
}
