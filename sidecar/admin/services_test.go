package admin

import (
	"fmt"
	"testing"
)

func TestOwnChecksCorrectWhatReplicasAnnounce(t *testing.T) {
	for _, c := range []struct{ announced, checked, want string }{
		{ReplicaReady, "up", "1 ready "},
		{ReplicaReady, "down", "0 down refused"},
		{ReplicaReady, "pending", "0 unready not checked yet"},
		{ReplicaReady, "draining", "0 leaving "},
		{ReplicaUnready, "down", "0 unready "},
		{ReplicaUnready, "up", "1 ready "},
		{ReplicaLeaving, "up", "0 leaving "},
		{"", "up", "1 ready gossip has lost it"},
	} {
		var peers PeersStatus
		if c.announced != "" {
			peers.Peers = []PeerStatus{{Service: Membership{Name: "orders", Address: "10.0.0.1:6192", State: c.announced}}}
		}
		all := servicesOf(peers, []ClusterStatus{
			{Name: "app"}, {Name: "orders", Service: true, Backends: []BackendStatus{{Address: "10.0.0.1:6192", State: c.checked, Reason: "refused"}}},
		}).Services
		if len(all) != 1 || len(all[0].Replicas) != 1 || fmt.Sprint(all[0].Ready, " ", all[0].Replicas[0].State, " ", all[0].Replicas[0].Reason) != c.want {
			t.Errorf("announced as %q, checked as %s: got %+v, want %q", c.announced, c.checked, all, c.want)
		}
	}
}
