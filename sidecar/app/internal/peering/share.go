package peering

import (
	"github.com/sirupsen/logrus"

	"outrider/gossip"
	"outrider/sidecar/cluster"
	"outrider/sidecar/health"
)

// Report sends a claim about one moment to the peers. The health monitor calls it.
func (p *Peers) Report(s health.Subject, state cluster.State) {
	if err := p.mesh.Report(s.Key(), claimOf(state)); err != nil {
		p.options.Log.WithFields(logrus.Fields{"backend": s.Addr.String(), logrus.ErrorKey: err}).Error("a claim could not be published")
	}
}

// fingerprints identifies the clusters whose checks this sidecar can share.
func (p *Peers) fingerprints() gossip.Fingerprints {
	if p.monitor == nil {
		return gossip.Fingerprints{}
	}
	return gossip.NewFingerprints(p.monitor.Fingerprints()...)
}

// countSharers returns how many peers announce each of this sidecar's fingerprints. Peers whose claims would
// not arrive do not count.
func (p *Peers) countSharers() map[uint32]int {
	counts := map[uint32]int{}
	for _, own := range p.monitor.Fingerprints() {
		counts[own] = 0
	}
	if len(counts) == 0 || !p.mesh.HearsPeers() {
		return nil
	}
	for _, peer := range p.mesh.Peers() {
		for theirs := range peer.Info.Clusters.All() {
			if _, same := counts[theirs]; same {
				counts[theirs]++
			}
		}
	}
	return counts
}
