package override

import (
	"time"

	"outrider/scripting/cases"
	"outrider/sidecar/internal/match"
)

// A Preview says what an override would do to a request.
type Preview struct {
	Name, Effect string
	Cluster      string // "" if it selects none
	Replaces     bool   // no backend of the cluster gets the request
}

// Preview returns the override that would change a decision for this cluster, or nil. It uses none.
// With isTCP, the decision is on a connection of a TCP listener.
func (s *Set) Preview(sketch cases.RequestSpec, cluster string, isTCP bool) (*Preview, error) {
	all := s.all()
	if all == nil {
		return nil, nil
	}
	request, err := cases.NewRequest(sketch)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	for _, o := range all {
		if isTCP && !o.suitsTunnels() {
			continue
		}
		met, _ := meets(&match.Content{Header: request.Header, Body: []byte(sketch.Body)}, o.inBody)
		if met && now.Before(o.until) && (o.times == 0 || o.claimed.Load() < o.times) && o.matchesHead(request) && o.appliesToCluster(cluster) {
			return &Preview{o.status().Name, o.effect, o.decision.Cluster, o.decision.Respond != nil || o.destination != nil}, nil
		}
	}
	return nil, nil
}
