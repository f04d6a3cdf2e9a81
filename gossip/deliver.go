package gossip

import (
	"context"
)

// deliver calls the Receiver and Options.OnService with the changes.
func (m *Mesh) deliver(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.peers.changed:
			m.reportServices()
			continue
		case <-m.replication.reportsReady():
		}
		for _, r := range m.replication.takeReports() {
			if m.options.Receiver == nil {
				continue
			}
			if r.withdrawn {
				m.options.Receiver.Withdraw(r.claim.Observer, r.claim.Key)
			} else {
				m.options.Receiver.Receive(r.from, r.claim)
			}
		}
	}
}
