package admin

import (
	"net/http"
	"time"
)

// PeersStatus is the response to GET /peers. New keys may be added; lists are never null.
type PeersStatus struct {
	Enabled  bool              `json:"enabled"`  // false: gossip is off, and all other fields are empty
	Self     PeerStatus        `json:"self"`     // the sidecar that was asked
	Peers    []PeerStatus      `json:"peers"`    // live peers, sorted by name
	Score    int               `json:"score"`    // health score of this sidecar's own gossip: 0 is healthy, 8 is the worst
	OnlyTCP  uint64            `json:"only_tcp"` // pings that succeeded only over TCP, because UDP is blocked
	Rejected map[string]uint64 `json:"rejected"` // rejected messages and claims from the network, by reason

	Unreached bool `json:"unreached,omitempty"` // no packet of a peer has arrived at the announced address
	Searching bool `json:"searching,omitempty"` // gossip.join is set, and there are no peers
}

// PeerStatus describes one sidecar.
type PeerStatus struct {
	Name     string    `json:"name"`     // configured name of the sidecar, which need not be unique
	ID       string    `json:"id"`       // name with a random suffix that changes at each start
	Address  string    `json:"address"`  // address for gossip
	Since    time.Time `json:"since"`    // when a peer was first seen alive, or when this sidecar started
	Version  string    `json:"version"`  // version of the program
	Script   string    `json:"script"`   // version of its routing script; empty: the built-in rule
	Config   string    `json:"config"`   // short hash of the configuration without instance-specific keys
	Fronts   string    `json:"fronts"`   // address of its app; empty: none
	Draining bool      `json:"draining"` // asks for no new requests to its app
	Drift    []string  `json:"drift"`    // which of version, script and config differ from this sidecar's

	Service Membership `json:"service,omitzero"` // absent: it belongs to none

	Files FilesStatus `json:"files,omitzero"` // absent: it has no script
}

// FilesStatus says what has become of the script in a sidecar's files.
type FilesStatus struct {
	Version       string `json:"version"`        // of the script in the files; empty: they cannot be read or bundled
	State         string `json:"state"`          // active, on probation, failing, waiting, held back, refused or rolled back
	Settled       bool   `json:"settled"`        // that version is active, and the time for an automatic rollback is over
	ConfigRefused bool   `json:"config_refused"` // the configuration in the files was refused
}

// The states of a FilesStatus that are no failure.
const (
	FilesActive      = "active"
	FilesOnProbation = "on probation"
	FilesWaiting     = "waiting"
)

// Failed reports whether the script in the files is failing, or will not be activated.
func (f FilesStatus) Failed() bool {
	return f.State != "" && f.State != FilesActive && f.State != FilesOnProbation && f.State != FilesWaiting
}

// HealthStatus is the response to GET /health: every backend, as seen by each sidecar. New keys
// may be added; lists are never null.
type HealthStatus struct {
	Self     string          `json:"self"`          // name of this sidecar
	Peers    []string        `json:"peers"`         // names of the other sidecars in claims
	Silence  string          `json:"silence"`       // why this sidecar sends no claims to its peers; empty: it does
	Backends []BackendHealth `json:"backends"`      // in the order of the configuration
	App      *AppStatus      `json:"app,omitempty"` // absent: something else runs the app

	MissingNames []MissingName `json:"missing_names,omitempty"` // listed names without an address
}

// BackendHealth contains the verdict on a backend and its reasons. Ages are relative to the time
// of the response.
type BackendHealth struct {
	Cluster   string        `json:"cluster"`          // cluster that has the backend
	Name      string        `json:"name"`             // address as configured, "app-a:8080"
	Address   string        `json:"address"`          // address as resolved, "10.0.0.7:8080"
	State     string        `json:"state"`            // up, suspect, down, trial, draining or pending
	For       Seconds       `json:"for_seconds"`      // how long it has been in this state
	Shared    bool          `json:"shared"`           // its address has the same meaning for all peers, so they exchange claims about it
	Own       OwnEvidence   `json:"own"`              // results of this sidecar's own checks and requests
	Claims    []ClaimStatus `json:"claims"`           // claims of peers, newest first
	Claimed   bool          `json:"claimed"`          // this sidecar reports it to its peers as down
	Contested bool          `json:"contested"`        // a peer reports it as down, but this sidecar's check succeeds
	DeafFor   Seconds       `json:"deaf_for_seconds"` // how long claims that it is down are still ignored
	Why       string        `json:"why"`              // the reasons as a sentence
}

// OwnEvidence summarizes the results of a sidecar's own checks and requests.
type OwnEvidence struct {
	Well   bool    `json:"well"`                // the last result was good or there is none, and the backend is not ejected
	Bad    int     `json:"bad"`                 // consecutive bad results
	Reason string  `json:"reason"`              // of the last bad result; empty if there was none
	Source string  `json:"source"`              // of the last bad result: check or traffic
	Age    Seconds `json:"checked_seconds_ago"` // since the last check; -1: there was none
}

// ClaimStatus is the claim of a peer about a backend.
type ClaimStatus struct {
	Peer  string  `json:"peer"`        // name of the sidecar that makes the claim
	State string  `json:"state"`       // up, down or draining
	Kind  string  `json:"kind"`        // source of the claim: tcp, tls, http, traffic or owner
	Age   Seconds `json:"age_seconds"` // time since the peer made the claim
}

// DrainStatus is the response to POST /drain and POST /undrain.
type DrainStatus struct {
	Draining bool `json:"draining"`
	Peers    int  `json:"peers"` // number of notified peers
}

func (a *api) peers(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, a.sidecar.Peers())
}

func (a *api) health(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, a.sidecar.Health())
}

func (a *api) drain(w http.ResponseWriter, _ *http.Request) { a.setDraining(w, a.sidecar.Drain) }

func (a *api) undrain(w http.ResponseWriter, _ *http.Request) { a.setDraining(w, a.sidecar.Undrain) }

func (a *api) setDraining(w http.ResponseWriter, do func() error) {
	if err := do(); err != nil {
		newError(http.StatusUnprocessableEntity, "%v", err).write(w)
		return
	}
	p := a.sidecar.Peers()
	writeJSON(w, http.StatusOK, DrainStatus{Draining: p.Self.Draining, Peers: len(p.Peers)})
}
