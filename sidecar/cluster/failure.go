package cluster

import "outrider/sidecar/netaddr"

// failure sums up the failed checks and requests of a member.
type failure struct {
	severity severity // This is the worst of them.
	lookUp   bool     // The member's name is to be looked up now.
}

// severity ranks failures by how strongly they suggest that an address is free for another host.
type severity uint8

const (
	noFailure    severity = iota
	badResponse           // A check or request has failed after it had connected.
	noConnection          // A connection could not be made.
)

// CheckFailed reports that a check of the member at addr failed. If its name no longer exists, or is a container's
// that Docker cannot find, the member is removed. Like the other methods that report a failure, it never blocks, and
// may be called on every failure.
func (r *Resolver) CheckFailed(addr netaddr.Addr) { r.report(addr, failure{severity: badResponse}) }

// CheckCouldNotConnect is CheckFailed for a check that got no connection. The member is also removed
// if its name is a container's, and cannot be looked up.
func (r *Resolver) CheckCouldNotConnect(addr netaddr.Addr) {
	r.report(addr, failure{severity: noConnection})
}

// RequestFailed reports that a request failed after it had connected, perhaps because the member moved:
// CheckFailed, and a lookup of its name. A name is looked up at most once a second.
func (r *Resolver) RequestFailed(addr netaddr.Addr) {
	r.report(addr, failure{severity: badResponse, lookUp: true})
}

// ConnectionFailed reports that a request got no connection to the member at addr: CheckCouldNotConnect,
// and a lookup of its name.
func (r *Resolver) ConnectionFailed(addr netaddr.Addr) {
	r.report(addr, failure{severity: noConnection, lookUp: true})
}

// report adds f to the failures of a member that Run has not seen yet.
func (r *Resolver) report(addr netaddr.Addr, f failure) {
	r.signal(func() {
		before := r.failed[addr]
		r.failed[addr] = failure{severity: max(f.severity, before.severity), lookUp: f.lookUp || before.lookUp}
	})
}
