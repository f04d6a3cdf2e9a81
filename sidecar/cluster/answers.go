package cluster

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// rotationWindow is the time within which an address that left a name's answers and
// returns shows that the answers rotate: the DNS server names a part of the addresses at a
// time. The answers of this time then count together.
const rotationWindow = 30 * time.Second

// dnsValue is the content of one DNS record: an address, or the target of an SRV record.
type dnsValue struct {
	addr     netip.Addr
	host     string // Only SRV records have this field and the following ones.
	port     uint16
	priority uint16
	weight   uint16
}

func (v dnsValue) compare(o dnsValue) int {
	return cmp.Or(v.addr.Compare(o.addr), cmp.Compare(v.host, o.host), cmp.Compare(v.port, o.port),
		cmp.Compare(v.priority, o.priority), cmp.Compare(v.weight, o.weight))
}

// target returns the value without its priority and weight.
func (v dnsValue) target() dnsValue { return dnsValue{addr: v.addr, host: v.host, port: v.port} }

// answers derives the values in use from the DNS answers for one name.
type answers struct {
	inUse  []dnsValue // The values in use are sorted.
	origin string     // The values come from this name of the search list.

	// seen says when DNS last named each value, and last says when it last named any. rotating says when a value
	// last came back after it had disappeared. It is zero if none has.
	seen     map[dnsValue]time.Time
	last     time.Time
	rotating time.Time

	missing bool // The last answer was that the name does not exist.

	// failed holds the worst failure of each value since the last answer with values. A further failure drops
	// its value if it is worse than tolerated.
	failed    map[dnsValue]severity
	tolerated severity
}

// replace applies an answer with values.
func (a *answers) replace(values []dnsValue, now time.Time) {
	if a.seen == nil {
		a.seen = map[dnsValue]time.Time{}
	}
	a.failed = map[dnsValue]severity{}
	for _, v := range values {
		if seen, known := a.seen[v]; known && seen.Before(a.last) && now.Sub(seen) <= rotationWindow {
			a.rotating = now
		}
	}
	a.forgetTargets(values)
	for _, v := range values {
		a.seen[v] = now
	}
	a.last, a.missing, a.tolerated = now, false, noConnection
	rotates := !a.rotating.IsZero() && now.Sub(a.rotating) <= rotationWindow
	a.inUse = a.inUse[:0:0]
	for v, seen := range a.seen {
		switch {
		case now.Sub(seen) > rotationWindow:
			delete(a.seen, v)
		case rotates || seen.Equal(now):
			a.inUse = append(a.inUse, v)
		}
	}
	slices.SortFunc(a.inUse, dnsValue.compare)
}

// forgetTargets removes the targets of values from the earlier answers. Otherwise an SRV target
// whose weight or priority changes would count as one value that has left and one that is new.
func (a *answers) forgetTargets(values []dnsValue) {
	named := make(map[dnsValue]bool, len(values))
	for _, v := range values {
		named[v.target()] = true
	}
	maps.DeleteFunc(a.seen, func(v dnsValue, _ time.Time) bool { return named[v.target()] })
}

// exists reports whether the last answer had values.
func (a *answers) exists() bool { return len(a.inUse) > 0 && !a.missing }

// miss applies the answer that the name does not exist. Its values stay in use until they
// fail: servers that restart or replace a zone know no names for a moment.
func (a *answers) miss(byDocker bool) {
	a.doubt(byDocker)
	a.missing, a.tolerated = true, noFailure
}

// lookupFailed applies a lookup that has ended with an error. That changes nothing, unless the name
// may be a container's. Docker forwards the name of a stopped container to the host's
// name server, which may fail for it or be unreachable. The name does not count as missing, because
// an error must not move it to another search domain.
func (a *answers) lookupFailed(byDocker bool) {
	if a.mayBeContainer() {
		a.doubt(byDocker)
	}
}

// mayBeContainer reports whether the name was found without a dot, and so without a search domain.
func (a *answers) mayBeContainer() bool {
	return !strings.Contains(strings.TrimSuffix(a.origin, "."), ".")
}

// doubt stops tolerating failed connections. Earlier ones count too, because the next owner of an address may pass the
// checks by now. Docker's name server answers for every running container, so there any failure counts.
func (a *answers) doubt(byDocker bool) {
	tolerated := badResponse
	if byDocker && a.mayBeContainer() {
		tolerated = noFailure
	}
	for v, worst := range a.failed {
		if worst > tolerated {
			a.drop(v)
		}
	}
	a.tolerated = min(a.tolerated, tolerated)
}

// fail handles a failed check or request. It reports whether the value is no longer in
// use, because DNS does not name it any more: another host may have inherited the address.
func (a *answers) fail(v dnsValue, f failure) bool {
	if f.severity > a.tolerated {
		return a.drop(v)
	}
	if slices.Contains(a.inUse, v) {
		a.failed[v] = max(a.failed[v], f.severity)
	}
	return false
}

// drop takes a value out of use until DNS names it again. It reports whether the value was in use.
func (a *answers) drop(v dnsValue) bool {
	i := slices.Index(a.inUse, v)
	if i < 0 {
		return false
	}
	a.inUse = slices.Delete(slices.Clone(a.inUse), i, i+1)
	delete(a.seen, v)
	return true
}
