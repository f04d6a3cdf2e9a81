package cluster_test

import (
	"fmt"
)

// counts are the results of the clients in the pod load; see workload/load.go.
type counts struct {
	Sent     map[string]int
	ServedBy map[string]int
	Failed   int
}

// underLoad runs change while clients send requests through shop to orders, and fails the test if
// one of them fails.
func (n *namespace) underLoad(change func()) {
	n.t.Helper()
	n.startLoad()
	change()
	c := n.awaitEachClient()

	sent := 0
	for _, requests := range c.Sent {
		sent += requests
	}
	n.t.Logf("%d of %d requests failed", c.Failed, sent)
	if c.Failed > 0 {
		n.t.Errorf("the last failures:\n%s", n.kubectl("logs", "load", "--tail=60"))
	}
}

// startLoad starts the clients, and waits until each has sent a request.
func (n *namespace) startLoad() {
	n.t.Helper()
	n.awaitUsable("orders", len(n.pods(app("orders"))))
	n.create("load.yaml")
	n.kubectl("wait", "pod/load", "--for=condition=Ready", "--timeout="+patience.String())
	n.awaitEachClient()
}

func (n *namespace) counts() (c counts) {
	n.t.Helper()
	if err := n.decode(&c, "get", "--raw=/api/v1/namespaces/"+n.name+"/pods/load:8080/proxy/"); err != nil {
		n.t.Fatal(err)
	}
	return c
}

// awaitEachClient waits until each client has finished another request, so that one that hangs is counted.
func (n *namespace) awaitEachClient() (now counts) {
	n.t.Helper()
	before := n.counts()
	n.await(func() error {
		now = n.counts()
		for client, sent := range now.Sent {
			if sent == before.Sent[client] {
				return fmt.Errorf("the client %q finishes no request", client)
			}
		}
		return nil
	})
	return now
}

// awaitOrdersAt waits until each current pod of a Deployment has taken an order.
func (n *namespace) awaitOrdersAt(deployment string) {
	n.t.Helper()
	pods := n.pods(app(deployment))
	n.await(func() error {
		served := n.counts().ServedBy
		for _, pod := range pods {
			if served[pod] == 0 {
				return fmt.Errorf("%s has taken no order: %v", pod, served)
			}
		}
		return nil
	})
}
