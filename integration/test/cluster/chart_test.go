package cluster_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// deployChart applies a chart that uses the library chart, in a namespace that admits only restricted pods.
func deployChart(t *testing.T) *namespace {
	t.Helper()
	n := emptyNamespace(t)
	n.kubectl("label", "namespace", n.name, "pod-security.kubernetes.io/enforce=restricted")
	n.write("gossip.key", n.newKey())
	n.kubectl("create", "secret", "generic", "outrider", "--from-file=gossip="+filepath.Join(n.folder, "gossip.key"))
	values := fmt.Sprintf("{ image: %q, outrider: { image: %q } }", imageName("shop"), imageName("outrider"))
	n.write("chart.yaml", n.must(output(exec.Command("go", "-C", "../kubernetes", "run", "./render", "testdata/shop", values))))
	n.kubectl("apply", "--filename="+filepath.Join(n.folder, "chart.yaml"))
	n.awaitChart()
	return n
}

func (n *namespace) awaitChart() {
	n.t.Helper()
	n.awaitRolloutOf("statefulset", "stock")
	n.awaitRollout("orders")
	n.awaitRollout("shop")
	n.awaitServices()
}

func TestChart(t *testing.T) {
	n := deployChart(t)
	n.underLoad(func() {
		for i := range *updates {
			n.kubectl("rollout", "restart", "deployment/shop", "deployment/orders", "statefulset/stock")
			n.awaitChart()
			n.awaitOrdersAt("orders")
			t.Logf("after update %d: %d failed", i+1, n.counts().Failed)
		}
		n.evictAll("orders")
		n.awaitChart()
	})
}

// evictAll tries to evict both pods of a Deployment, as kubectl drain does on their node. The first
// must be drained by its hook, and the PodDisruptionBudget must keep the second.
func (n *namespace) evictAll(deployment string) {
	n.t.Helper()
	pods := n.pods(app(deployment))
	n.kubectl("wait", "poddisruptionbudget/"+deployment+"-outrider", "--for=jsonpath={.status.disruptionsAllowed}=1", "--timeout="+patience.String())
	// Without this quota, a quick replacement of the first pod would allow the second eviction.
	n.kubectl("create", "quota", "none", "--hard=pods=0")
	defer n.kubectl("delete", "quota", "none")
	var log strings.Builder
	follow := n.command("logs", pods[0], "--container=outrider", "--follow")
	follow.Stdout = &log
	if err := follow.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.must(n.evict(pods[0]))
	if _, err := n.evict(pods[1]); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		n.t.Errorf("the budget does not keep the last pod: %v", err)
	}
	if err := follow.Wait(); err != nil || !strings.Contains(log.String(), "draining: the app's clients") {
		n.t.Errorf("the hook has not drained %s (%v):\n%s", pods[0], err, &log)
	}
}

func (n *namespace) evict(pod string) (string, error) {
	command := n.command("create", "--raw=/api/v1/namespaces/"+n.name+"/pods/"+pod+"/eviction", "--filename=-")
	command.Stdin = strings.NewReader(fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, pod))
	return output(command)
}
