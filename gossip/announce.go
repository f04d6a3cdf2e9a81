package gossip

import "context"

// updateAttempts limits the broadcasts of one change of the metadata.
const updateAttempts = 3

// announceChanges makes memberlist publish changed metadata. Its queue can lose a broadcast to another
// of the same length, as those of replicas are, and the next full exchange may be two minutes away. So
// an update that is not confirmed is repeated. Without a peer none is confirmed; see NotifyUpdate.
//
// An update that merely waits behind others is not repeated. Every peer would pass on each repetition, and
// that would delay their updates in turn.
func (m *Mesh) announceChanges(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.announce:
		}
		for range updateAttempts {
			err := m.list().UpdateNode(leaveTimeout)
			if err == nil || ctx.Err() != nil || m.backlog.Load() {
				break
			}
			m.log.WithError(err).Debug("gossip: the metadata update to peers is delayed")
		}
	}
}
