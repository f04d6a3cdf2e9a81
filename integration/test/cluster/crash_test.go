package cluster_test

import (
	"fmt"
	"testing"
)

// Kubernetes stops sending new connections to a pod whose app is down, but leaves those that its sidecar keeps open.
func TestKeptConnectionsLeaveACrashedApp(t *testing.T) {
	n := deploy(t)
	n.scale("shop", 1)
	crashing := n.pods(app("shop"))[0]
	n.startLoad() // all clients connect to that pod
	n.scale("shop", 2)

	_, _ = n.try("get", "--raw=/api/v1/namespaces/"+n.name+"/pods/"+crashing+":8080/proxy/crash") // the app ends without a response
	n.kubectl("wait", "pod", crashing, "--for=condition=Ready=false", "--timeout="+patience.String())
	n.await(func() error {
		before := n.counts().Failed
		if failed := n.awaitEachClient().Failed - before; failed > 0 {
			return fmt.Errorf("%d more requests have failed:\n%s", failed, n.kubectl("logs", "load", "--tail=10"))
		}
		t.Logf("%d requests failed until all clients had moved", before)
		return nil
	})
}
