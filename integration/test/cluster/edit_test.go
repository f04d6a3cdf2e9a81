package cluster_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestGoodScriptEditReachesRunningPods(t *testing.T) {
	n := deploy(t)
	n.deployNext()
	n.underLoad(func() {
		n.routeToNext()
		n.awaitOrdersAt("orders-next")
	})
	restarts := n.kubectl("get", "pods", "--selector="+sidecars, "--output=jsonpath={..restartCount}")
	if strings.Trim(restarts, "0 ") != "" {
		t.Errorf("containers were restarted: %s", restarts)
	}
}

func (n *namespace) deployNext() {
	n.t.Helper()
	n.create("orders-next.yaml")
	n.awaitRollout("orders-next")
	n.awaitUsable("orders-next", 1)
}

// routeToNext applies a script that sends everything to orders-next, and waits until it is active.
func (n *namespace) routeToNext() {
	n.t.Helper()
	before := n.statuses()
	n.write("route.js", "function route() { return 'orders-next'; }\n")
	n.write("route.test.yaml", "- { request: POST /order, expect: { cluster: orders-next } }\n")
	n.must(n.validate())
	n.applyNow()
	n.awaitStatus(sidecars, "a new script", func(pod string, s status) bool { return s.Script.Version != before[pod].Script.Version })
}

// validate checks the folder as the manual says.
func (n *namespace) validate() (string, error) {
	command := exec.Command(*binary, "validate")
	command.Dir, command.Env = n.folder, []string{"POD_IP=10.0.0.1", "OUTRIDER_GOSSIP__SECRET_FILE=gossip.key"}
	return output(command)
}

func TestBrokenScriptStopsOnlyNewPods(t *testing.T) {
	const position = "route.js:1"
	n := deploy(t)
	n.underLoad(func() {
		good, running := n.read("route.js"), n.pods(app("shop"))
		n.write("route.js", "function route(req) { return 'orders' + ; }\n")
		if _, err := n.validate(); err == nil || !strings.Contains(err.Error(), position) {
			t.Errorf("validate does not name the error: %v", err)
		}
		n.applyNow()
		for _, pod := range running {
			n.awaitLog(pod, position)
		}

		n.awaitFailedStart(n.beginRollout("shop"), position)
		n.awaitEachClient()

		n.write("route.js", good)
		n.applyNow()
		n.awaitRollout("shop")
	})
}

// beginRollout restarts a Deployment, and returns its first new pod.
func (n *namespace) beginRollout(deployment string) string {
	n.t.Helper()
	running := n.pods(app(deployment))
	n.kubectl("rollout", "restart", "deployment", deployment)
	var added []string
	n.await(func() error {
		added = slices.DeleteFunc(n.pods(app(deployment)), func(pod string) bool { return slices.Contains(running, pod) })
		if len(added) == 0 {
			return fmt.Errorf("no pod was added to %v", running)
		}
		return nil
	})
	return added[0]
}

// awaitFailedStart waits until the sidecar of a pod has logged a reason and exited with an error.
func (n *namespace) awaitFailedStart(pod, reason string) {
	n.t.Helper()
	n.awaitLog(pod, reason)
	n.kubectl("wait", "pod", pod, "--for=jsonpath={.status.initContainerStatuses[0].lastState.terminated.reason}=Error", "--timeout="+patience.String())
}

// The script of stock has no tests, and compiles despite its typing error.
func TestBrokenScriptThatCompilesStopsARollout(t *testing.T) {
	n := deployServices(t)
	n.awaitServices()
	n.underLoad(func() {
		good, running := n.read("stock/route.js"), n.pods(app("stock"))
		n.write("stock/route.js", "function route(req) { return req.path.startWith('/admin') ? { respond: { status: 403 } } : 'app'; }\n")
		n.applyNow()
		for _, pod := range running {
			n.awaitLog(pod, "every request fails")
		}

		added := n.beginRollout("stock")
		n.awaitFailedStart(added, "every request fails")
		n.awaitEachClient()
		if pods := n.pods(app("stock")); len(pods) != len(running)+1 {
			t.Errorf("the pods are %v, want %v and %s", pods, running, added)
		}

		n.write("stock/route.js", good)
		n.applyNow()
		n.awaitRollout("stock")
	})
}

func TestKeyRotation(t *testing.T) {
	n := deploy(t)
	n.underLoad(func() {
		old, next := n.read("gossip.key"), n.newKey()
		for _, keys := range []string{old + next, next + old, next} {
			before := n.statuses()
			n.write("gossip.key", keys)
			n.applyNow()
			n.awaitStatus(sidecars, "a reload", func(pod string, s status) bool {
				return s.Config.LoadedAt.After(before[pod].Config.LoadedAt) && s.Config.LastReloadError == ""
			})
		}
		// The new pods know only the new key, and those of orders started with only the old one.
		n.update("shop")
		n.awaitMesh()
	})
}
