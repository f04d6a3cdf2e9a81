package telemetry

// Peers contains the state of the other sidecars.
type Peers struct {
	Serving  int // alive and not draining
	Draining int
	Scripts  int               // number of different script versions, including this sidecar's own
	Rejected map[string]uint64 // rejected messages and claims from the network, by reason
	OnlyTCP  uint64            // pings that succeeded only over TCP
	Claims   int               // claims of peers that a backend is down
}

//nolint:gochecknoglobals // immutable
var (
	members    = describe("gossip_members", "Live peers by state: serving or draining.", "state")
	scripts    = describe("gossip_script_versions", "Number of different script versions among this sidecar and its peers.")
	rejected   = describe("gossip_rejected_total", "Rejected messages and claims from the network, by reason.", "reason")
	onlyTCP    = describe("gossip_tcp_pings_total", "Pings to peers that succeeded only over TCP, because UDP is blocked.")
	downClaims = describe("gossip_down_claims", "Current claims by peers that a backend is down.")
)

func (c collection) peers(p *Peers) {
	c.gauge(members, float64(p.Serving), "serving")
	c.gauge(members, float64(p.Draining), "draining")
	c.gauge(scripts, float64(p.Scripts))
	for reason, n := range p.Rejected {
		c.count(rejected, n, reason)
	}
	c.count(onlyTCP, p.OnlyTCP)
	c.gauge(downClaims, float64(p.Claims))
}
