package admin

import (
	"net/http"
	"sync"
	"time"
)

// SharedState is the current state for the dashboard: the part of each event of GET /events that is the same
// for all clients. The event also has the key traffic, a [TrafficStatus] with the whole history in the first
// event, and only new seconds in later ones.
type SharedState struct {
	At     time.Time    `json:"at"`
	Status Status       `json:"status"`
	Health HealthStatus `json:"health"`
	Peers  PeersStatus  `json:"peers"`
	Edit   bool         `json:"edit"` // saving the script is allowed (admin.edit)

	Services ServicesStatus `json:"services"`

	MayOverride bool `json:"may_override"` // adding overrides is allowed (admin.overrides, dev)

	Changes []ChangeStatus `json:"changes"` // the last ones, the latest first
}

func (a *api) events(w http.ResponseWriter, r *http.Request) {
	shared := a.snapshots[readerOf(r)]
	shared.enter()
	defer shared.leave()
	last := uint64(0)
	a.stream(w, r, func() (e event) {
		e, last = shared.next(last)
		return e
	})
}

// snapshots creates and encodes one snapshot per second, no matter how many clients get it.
type snapshots struct {
	sidecar Sidecar
	reader  Reader
	edit    bool

	mu      sync.Mutex // guards the fields below
	clients int
	at      time.Time
	state   []byte                  // the encoded SharedState, without its closing brace
	traffic map[uint64]trafficSince // by the last second that a client has; usually the same for all
}

type trafficSince struct {
	text []byte
	last uint64
}

// next returns the current snapshot with the traffic after the given second, and the last second
// in it.
func (s *snapshots) next(after uint64) (event, uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.at) >= streamInterval {
		s.at = time.Now()
		status, peers := s.sidecar.StatusFor(s.reader).withEmptyLists(), s.sidecar.Peers()
		state := encode(SharedState{
			At: s.at, Status: status, Health: s.sidecar.Health(), Peers: peers, Services: servicesOf(peers, status.Clusters),
			Edit: s.edit, MayOverride: s.sidecar.MayOverride(), Changes: orEmpty(s.sidecar.Changes(s.reader)),
		})
		s.state, s.traffic = state[:len(state)-1], make(map[uint64]trafficSince)
	}
	t, known := s.traffic[after]
	if !known {
		status := s.sidecar.Traffic(after)
		t = trafficSince{encode(status), status.Last}
		s.traffic[after] = t
	}
	return event{data: [][]byte{s.state, []byte(`,"traffic":`), t.text, []byte("}")}, next: s.at.Add(streamInterval)}, t.last
}

func (s *snapshots) enter() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients++
}

// leave frees the snapshot after the last client.
func (s *snapshots) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clients--; s.clients == 0 {
		s.at, s.state, s.traffic = time.Time{}, nil, nil
	}
}
