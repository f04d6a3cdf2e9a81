package cli

import (
	"strings"
	"testing"

	"outrider/sidecar/admin"
)

func TestServicesAreListedWithTheirReplicas(t *testing.T) {
	var out strings.Builder
	err := printServices(&out, admin.ServicesStatus{Services: []admin.ServiceStatus{
		{Name: "edge", Replicas: []admin.ReplicaStatus{{Name: "e", Address: "10.0.0.1:6192", State: "caller", Self: true}}},
		{Name: "orders", Called: true, Ready: 1, Replicas: []admin.ReplicaStatus{
			{Name: "o\x1b[2J", Address: "10.0.0.2:6192", State: "ready"}, {Address: "10.0.0.3:6192", State: "down", Reason: "refused"},
		}},
		{Name: "stock", Called: true},
	}}, palette{})
	const want = `SERVICE  READY  REPLICA   ADDRESS        SINCE  STATE
edge     -      e         10.0.0.1:6192  -      caller (this sidecar)
orders   1/2    o\x1b[2J  10.0.0.2:6192  -      ready
                -         10.0.0.3:6192  -      down: connection refused
stock    0/0    -         -              -      missing: it is in service.calls, but no sidecar announces it
`
	if err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestHopsArePrintedAsATreeWithPeerTextEscaped(t *testing.T) {
	var out strings.Builder
	err := printWithTrail(&out, &admin.Explanation{
		Hops: []admin.Hop{
			{Service: "shop", Replica: "s", Cluster: "app", Waiting: true, Took: 1500, Gap: "a\nb"},
			{Depth: 1, Service: "shop", Replica: "s", Cluster: "orders", Rule: "\x1b[0m", Status: 502, End: "backend/connect", Error: "connection_refused", Retries: 1, Took: 2.04, Deepest: true},
		},
		HopsOmitted: 3, Unanswered: []admin.UnansweredPeer{{Service: "orders", Replica: "o\a", Address: "10.0.0.2:6192", Reason: "late"}}})
	const want = `SERVICE  REPLICA  TO      RULE     TOOK       STATUS
shop     s        app     -        1500.0 ms  waiting
  shop   s        orders  \x1b[0m  2.0 ms     502, connection_refused, 2 attempts  <- deepest failure
the trail ends at shop (s): a\nb
3 more hops are left out
no answer from orders (o\a, 10.0.0.2:6192): late
`
	if err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, &out)
	}
}
