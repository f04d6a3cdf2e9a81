package explain

import (
	"fmt"

	"outrider/scripting/cases"
	"outrider/sidecar/admin"
	"outrider/sidecar/app/internal/history"
	"outrider/sidecar/app/internal/override"
	"outrider/sidecar/app/internal/routing"
	"outrider/sidecar/app/internal/upstream"
	"outrider/sidecar/cluster"
	"outrider/sidecar/config"
	"outrider/sidecar/rollout"
)

// Sidecar is the state of a running sidecar that explanations read.
type Sidecar struct {
	Config    *config.Config
	Script    *rollout.Versions // nil for the built-in rule
	Clusters  *upstream.Registry
	Overrides *override.Set
	Requests  *history.Requests // nil if none are recorded
	Waits     *history.Waits
}

// Explain returns the decision that the sidecar would make now.
func (s Sidecar) Explain(q admin.ExplainRequest) (*admin.Explanation, error) {
	e := &explanation{config: s.Config, Asked: "the running sidecar " + s.Config.Name}
	e.clusters = func() (*upstream.Set, error) { return s.Clusters.Current(), nil }
	sketch := cases.RequestSpec{Line: q.Method + " " + q.URL, IP: q.IP, Listener: q.Listener, Peer: q.Peer, Body: q.Body}
	for _, h := range q.Headers {
		sketch.Headers = append(sketch.Headers, cases.Header{Name: h[0], Value: h[1]})
	}
	replies, err := cases.ParseReplies(q.Replies)
	if err != nil {
		return nil, err
	}
	err = e.decide(sketch, func(request *cases.Request) (*rollout.Answer, error) {
		if s.Script == nil {
			return nil, routing.ErrNoScript
		}
		return s.Script.Ask(request, replies)
	})
	if err != nil {
		return nil, err
	}
	o, err := s.Overrides.Preview(override.Question{Spec: e.sketch, Cluster: e.Cluster, TCP: e.isTCP, Destination: e.destination})
	if err != nil {
		return nil, err
	}
	e.overrideCluster(o)
	if u := s.Clusters.Current().ByName[e.Cluster]; u != nil {
		e.Backends = s.Clusters.Candidates(u)
		if e.isKeyed() {
			e.Forward.Backend = keyed(u, e.Forward.HashKey)
		}
	}
	e.conclude()
	if u := s.Clusters.Current().ByName[e.Cluster]; u != nil && e.Respond == nil {
		e.pause(u.Pause())
	}
	e.overrideOutcome(o)
	return &e.Explanation, nil
}

// pause describes what happens to the request while the app does not run; p may be nil.
func (e *explanation) pause(p *cluster.Pause) {
	switch {
	case p == nil:
	case p.Hold > 0:
		e.Then = fmt.Sprintf("waits up to %v: %s", p.Hold, p.Reason)
	default:
		e.Then = e.refusal() + ": " + p.Reason
	}
}

// keyed returns the backend that the key selects now, without using a slot of it.
func keyed(u *upstream.Cluster, key string) string {
	b := u.PickKeyed(cluster.KeyOf(key), nil)
	if b == nil {
		return ""
	}
	b.Release(false)
	return b.Name()
}

// overrideCluster shows the cluster that the override selects.
func (e *explanation) overrideCluster(o *override.Preview) {
	if o == nil {
		return
	}
	e.Override = o.Name
	if o.Cluster != "" {
		e.Cluster, e.Respond, e.refused = o.Cluster, nil, nil
	}
}

// overrideOutcome adds the effect of the override to the outcome.
func (e *explanation) overrideOutcome(o *override.Preview) {
	switch {
	case o == nil:
	case o.Replaces:
		e.Then = e.Override + ": " + o.Effect
	default:
		e.Then += "; " + e.Override + ": " + o.Effect
	}
}
