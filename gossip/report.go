package gossip

import (
	"fmt"
)

// Report claims a state for a key at this moment, and propagates it immediately. Unlike with Publish,
// the claim is made even if it says nothing new, and is not repeated: it expires after the TTL.
func (m *Mesh) Report(key string, state State) error {
	if err := validateClaim(key, state); err != nil {
		return err
	}
	m.replication.publishOnce(key, state)
	return nil
}

func validateClaim(key string, state State) error {
	if len(key) == 0 || len(key) > MaxKey {
		return fmt.Errorf("gossip: publish %q: a key must have 1 to %d bytes", key, MaxKey)
	}
	if !state.known() {
		return fmt.Errorf("gossip: publish %q: unknown %v", key, state)
	}
	return nil
}
