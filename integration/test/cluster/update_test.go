package cluster_test

import (
	"strings"
	"testing"
)

func TestManifestsStartWithoutFalseAdvice(t *testing.T) {
	n := deploy(t)
	pod := n.pods(app("shop"))[0]
	status := n.kubectl(inSidecar(pod, "status")...)
	if !strings.Contains(status, "orders-next") {
		t.Errorf("status lacks orders-next, which has no address:\n%s", status)
	}
	for _, text := range []string{status, n.sidecarLog(pod), n.kubectl(inSidecar(pod, "validate")...)} {
		if strings.Contains(text, "chmod") {
			t.Errorf("a Secret's mode cannot be changed as advised:\n%s", text)
		}
	}
}

func TestRollingUpdate(t *testing.T) {
	for _, c := range []struct {
		name        string
		deployments []string
	}{
		{"caller", []string{"shop"}},
		{"callee", []string{"orders"}},
		{"both", []string{"shop", "orders"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := deploy(t)
			n.underLoad(func() {
				for i := range *updates {
					n.update(c.deployments...)
					n.awaitOrdersAt("orders")
					t.Logf("after update %d: %d failed", i+1, n.counts().Failed)
				}
			})
			n.awaitMesh()
		})
	}
}

func TestOnlyPodOfAHeadlessServiceIsReplaced(t *testing.T) {
	n := deploy(t)
	n.deployNext()
	// A regular lookup or a health check would often find the change before a request does, and hide a loss.
	const (
		backends = "[\"orders-next-pods:8080\"]\n"
		cluster  = backends + "    check: { type: http, path: /healthz }\n"
	)
	head, tail, found := strings.Cut(n.read("outrider.yaml"), cluster)
	if !found {
		t.Fatalf("outrider.yaml lacks %q", cluster)
	}
	n.write("outrider.yaml", head+backends+"    check: { type: off }\n    resolve: { interval: 1h }\n"+tail)
	n.routeToNext()
	n.underLoad(func() {
		for range *updates {
			n.update("orders-next")
			n.awaitOrdersAt("orders-next")
		}
	})
}

func TestScaling(t *testing.T) {
	n := deploy(t)
	n.underLoad(func() {
		for _, deployment := range []string{"shop", "orders"} {
			for _, replicas := range []int{5, 1, 3} {
				n.scale(deployment, replicas)
				n.awaitOrdersAt("orders")
			}
		}
	})
	n.awaitMesh()
}
