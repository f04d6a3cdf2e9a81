package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// deployServices applies the shipped manifests for several services. All of them run the same image.
func deployServices(t *testing.T) *namespace {
	t.Helper()
	n := newNamespace(t, "kubernetes-services")
	n.write("kustomization.yaml", strings.NewReplacer("example/orders", "example/shop", "example/stock", "example/shop").Replace(n.read("kustomization.yaml")))
	n.apply()
	for _, deployment := range []string{"stock", "orders", "shop"} {
		n.awaitRollout(deployment)
	}
	return n
}

func TestSeveralServices(t *testing.T) {
	n := deployServices(t)
	n.awaitServices()
	n.underLoad(func() {
		for i := range *updates {
			n.update("shop", "orders", "stock")
			n.awaitOrdersAt("orders")
			t.Logf("after update %d: %d failed", i+1, n.counts().Failed)
		}
	})
	n.awaitServices()

	n.write("stock/route.js", "function route(req) { return { rule: 'sold-out', respond: { status: req.peer === 'orders' ? 503 : 403 } }; }\n")
	n.applyNow()
	n.awaitDeepestFailure("stock sold-out 503")
}

// awaitServices waits until a sidecar of shop lists exactly the current pods, all of them ready.
func (n *namespace) awaitServices() {
	n.t.Helper()
	shop, want := n.pods(app("shop"))[0], n.pods(sidecars)
	n.await(func() error {
		var all struct {
			Services []struct {
				Replicas []struct{ Name, State string }
			}
		}
		if err := n.decode(&all, inSidecar(shop, "services", "--json")...); err != nil {
			return err
		}
		var ready []string
		for _, s := range all.Services {
			for _, r := range s.Replicas {
				ready = append(ready, strings.TrimSuffix(r.Name+" "+r.State, " ready"))
			}
		}
		if !slices.Equal(ready, want) {
			return fmt.Errorf("%s lists the replicas %q, want %q", shop, ready, want)
		}
		return nil
	})
	n.t.Logf("outrider services:\n%s", n.kubectl(inSidecar(shop, "services")...))
}

// awaitDeepestFailure waits until explain, at shop, traces its last failed request through all five
// hops to a service, rule and status.
func (n *namespace) awaitDeepestFailure(want string) {
	n.t.Helper()
	shop := n.pods(app("shop"))[0]
	var id string
	n.await(func() error {
		var failed struct{ Requests []struct{ ID string } }
		if err := n.decode(&failed, inSidecar(shop, "requests", "--cluster=app", "--status=500", "--json")...); err != nil {
			return err
		}
		if len(failed.Requests) == 0 {
			return fmt.Errorf("no request has failed at %s", shop)
		}
		id = failed.Requests[len(failed.Requests)-1].ID
		var e struct {
			Hops []struct {
				Service, Rule string
				Depth, Status int
				Deepest       bool
			}
		}
		if err := n.decode(&e, inSidecar(shop, "explain", id, "--json")...); err != nil {
			return err
		}
		for _, h := range e.Hops {
			if h.Deepest && h.Depth == 4 && fmt.Sprint(h.Service, " ", h.Rule, " ", h.Status) == want {
				return nil
			}
		}
		return fmt.Errorf("the hops of %s are %+v, want %s as the deepest failure", id, e.Hops, want)
	})
	n.t.Logf("outrider explain:\n%s", n.kubectl(inSidecar(shop, "explain", id)...))
}
