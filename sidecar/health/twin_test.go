package health

import (
	"math/rand/v2"
	"testing"
	"time"

	"outrider/sidecar/cluster"
)

// twin is a Monitor without peers that gets the results of a node's scheduled checks and requests, and makes no
// checks itself. It shows what the node would have decided alone. A nil twin does nothing.
type twin struct {
	*Monitor
	cluster *cluster.Cluster
}

func (s *simulation) newTwin(n *node) *twin {
	rng := rand.New(rand.NewPCG(1, 2))
	tw := &twin{cluster: s.newCluster(rng)}
	tw.Monitor = New(Options{Rand: rng, OnChange: func(c Change) { tw.cluster.SetHealth(c.Addr, c.Health()) }})
	targets := s.targets(n)
	for i := range targets {
		targets[i].Subject, targets[i].Probe = Subject{}, nil
	}
	tw.Set(targets)
	return tw
}

func (tw *twin) checked(k Key, err error, began time.Time) {
	if tw != nil {
		tw.watches[k].begin(began)
		tw.note(job{watch: tw.watches[k]}, err)
	}
}

func (tw *twin) observe(k Key, ev Evidence) {
	if tw != nil {
		tw.Observe(k, ev)
	}
}

// compare fails if a backend is usable for the twin, and less so for the node.
func (tw *twin) compare(t *testing.T, n *node) {
	t.Helper()
	if tw == nil {
		return
	}
	tw.plan(time.Now())
	tw.deliver()
	for i, alone := range tw.cluster.Backends() {
		if is := n.cluster.Backends()[i].State(); usability(is) < usability(alone.State()) {
			t.Fatalf("sidecar %d: backend %d is %v, and would be %v without gossip", n.id, i, is, alone.State())
		}
	}
}

func usability(s cluster.State) int {
	switch s {
	case cluster.Down:
		return 0
	case cluster.Trial:
		return 1
	}
	return 2
}

// comparePick fails if the node refuses a request, or moves its session, and the twin would not.
func (tw *twin) comparePick(t *testing.T, r *request, picked *cluster.Backend) {
	t.Helper()
	if tw == nil {
		return
	}
	for i, b := range r.cluster.Backends() {
		alone := tw.cluster.Backends()[i].State()
		refused := picked == nil && alone == cluster.Up && !r.tried.Has(b)
		moved := b == r.session && b != picked && alone != cluster.Down && r.tried.Len() == 0
		if refused || moved {
			t.Fatalf("sidecar %d: a request got %v, and backend %d would be %v without gossip", r.id, picked, i, alone)
		}
	}
}
