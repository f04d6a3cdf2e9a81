package dispatch

import (
	"math/rand/v2"
	"testing"
	"time"

	"outrider/sidecar/cluster"
	"outrider/sidecar/netaddr"
)

// stalledRequest ends the pause of its cluster at one of its steps, as if the app had become ready just then.
// It never blocks.
type stalledRequest struct {
	Request

	cluster *cluster.Cluster
	steps   int // until the pause ends
}

func (r *stalledRequest) step() {
	if r.steps--; r.steps == 0 {
		r.cluster.SetPause(nil)
	}
}

func (r *stalledRequest) Pick(tried *cluster.Tried) *cluster.Backend {
	defer r.step()
	return r.cluster.Pick(tried)
}

func (r *stalledRequest) MayWait() bool { r.step(); return true }

func (r *stalledRequest) Hold(<-chan struct{}, time.Duration, time.Time) error { r.step(); return nil }

func (*stalledRequest) EndHold(bool) {}

func (*stalledRequest) Search(*cluster.Tried) []<-chan struct{} { return nil }

func TestAWaitingRequestGetsItsBackendWheneverThePauseEnds(t *testing.T) {
	for steps := 1; steps <= 12; steps++ {
		policy := new(cluster.Policy) // requests wait only during a pause
		c := cluster.New("second", policy, rand.New(rand.NewPCG(1, 1)))
		app := netaddr.Unix("app.sock")
		c.SetMembers([]cluster.Member{{Name: "app", Addr: app, Weight: 1}})
		c.SetState(app, cluster.Up)
		c.SetPause(&cluster.Pause{Hold: time.Hour})

		var d Dispatcher
		d.Begin(&stalledRequest{cluster: c, steps: steps}, Decision{Cluster: c, Policy: policy})
		if d.First() == nil {
			t.Errorf("the request gets no backend if the pause ends at its step %d", steps)
		}
	}
}
