package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"
)

// ServicesStatus is the response to GET /services. New keys may be added; lists are never null.
type ServicesStatus struct {
	Self     string          `json:"self"`     // service of this sidecar; empty: none
	Services []ServiceStatus `json:"services"` // services that a sidecar announces or this one calls, sorted by name
}

// ServiceStatus describes a service.
type ServiceStatus struct {
	Name     string          `json:"name"`     // name by which the service is called
	Called   bool            `json:"called"`   // it is in this sidecar's service.calls, so its replicas are checked from here
	Ready    int             `json:"ready"`    // replicas that take requests
	Replicas []ReplicaStatus `json:"replicas"` // sorted by name

	Release string `json:"release,omitempty"` // Helm release within which this sidecar's calls stay; replicas of others are not listed
}

// ReplicaStatus describes one sidecar of a service.
type ReplicaStatus struct {
	Name    string    `json:"name"`             // name of the sidecar; empty if gossip has lost it
	Address string    `json:"address"`          // address of its service port
	Self    bool      `json:"self"`             // it is this sidecar
	State   string    `json:"state"`            // ready, unready, leaving, caller (it has no app) or down (by this sidecar's checks)
	Reason  string    `json:"reason,omitempty"` // why it has this state, or what else is wrong
	Since   time.Time `json:"since,omitzero"`   // when gossip first saw it
}

// Membership is the announcement of a sidecar about its service.
type Membership struct {
	Name    string `json:"name"`    // name by which the service is called
	Address string `json:"address"` // address of its service port
	State   string `json:"state"`   // ready, unready, leaving or caller (it has no app)

	Release string `json:"release,omitempty"` // its Helm release, as NAMESPACE/NAME
}

// States of a replica.
const (
	ReplicaReady   = "ready"
	ReplicaUnready = "unready"
	ReplicaLeaving = "leaving"
	ReplicaCaller  = "caller"
	ReplicaDown    = "down"
)

func (a *api) services(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, http.StatusOK, servicesOf(a.sidecar.Peers(), a.sidecar.StatusFor(readerOf(r)).Clusters))
}

// servicesOf groups the sidecars by the service that they announce, and adds the results of this
// sidecar's checks.
func servicesOf(peers PeersStatus, clusters []ClusterStatus) ServicesStatus {
	byName := make(map[string]*ServiceStatus)
	service := func(name string) *ServiceStatus {
		if byName[name] == nil {
			byName[name] = &ServiceStatus{Name: name, Replicas: []ReplicaStatus{}}
		}
		return byName[name]
	}
	for _, c := range clusters {
		if c.Service {
			service(c.Name).Release = c.Release
		}
	}
	for i, p := range append([]PeerStatus{peers.Self}, peers.Peers...) {
		if m := p.Service; m.Name != "" && (m.Release == "" || slices.Contains([]string{"", m.Release}, service(m.Name).Release)) {
			s := service(m.Name)
			s.Replicas = append(s.Replicas, ReplicaStatus{Name: p.Name, Address: m.Address, Self: i == 0, State: m.State, Since: p.Since})
		}
	}
	for _, c := range clusters {
		if c.Service {
			service(c.Name).addChecks(c.Backends)
		}
	}
	all := ServicesStatus{Self: peers.Self.Service.Name, Services: []ServiceStatus{}}
	for _, s := range byName {
		slices.SortFunc(s.Replicas, func(a, b ReplicaStatus) int {
			return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Address, b.Address))
		})
		for _, r := range s.Replicas {
			if r.State == ReplicaReady {
				s.Ready++
			}
		}
		all.Services = append(all.Services, *s)
	}
	slices.SortFunc(all.Services, func(a, b ServiceStatus) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// addChecks corrects the announced states by those of the backends, which decide where calls go.
func (s *ServiceStatus) addChecks(backends []BackendStatus) {
	s.Called = true
	for _, b := range backends {
		i := slices.IndexFunc(s.Replicas, func(r ReplicaStatus) bool { return r.Address == b.Address })
		if i < 0 {
			i = len(s.Replicas)
			s.Replicas = append(s.Replicas, ReplicaStatus{Address: b.Address, State: ReplicaReady, Reason: "gossip has lost it"})
		}
		r := &s.Replicas[i]
		switch {
		case b.State == "up" || b.State == "trial":
			if r.State == ReplicaUnready {
				r.State = ReplicaReady
			}
		case b.State == "draining":
			r.State, r.Reason = ReplicaLeaving, ""
		case r.State != ReplicaReady:
		case b.State == "pending":
			r.State, r.Reason = ReplicaUnready, "not checked yet"
		default:
			r.State, r.Reason = ReplicaDown, cmp.Or(b.Reason, "a peer reports it as down")
		}
	}
}

// Services returns the services that the sidecar knows.
func (c Client) Services(ctx context.Context) (ServicesStatus, error) {
	var s ServicesStatus
	err := c.do(ctx, call{method: http.MethodGet, path: "/services", timeout: statusTimeout}, &s)
	return s, err
}
