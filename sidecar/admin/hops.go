package admin

// A Trail is the way of a request through the sidecars of all services.
type Trail struct {
	Hops        []Hop            `json:"hops,omitempty"`         // with service: the request at each sidecar; each is followed by those that it caused
	HopsOmitted int              `json:"hops_omitted,omitempty"` // further hops, beyond the limits
	Unanswered  []UnansweredPeer `json:"unanswered,omitempty"`   // sidecars whose hops are missing
}

// A Hop is one request at one sidecar. A call between two services has a hop at each of them.
type Hop struct {
	Depth   int     `json:"depth"`             // 0: no known hop caused it; else one more than the hop that did
	Service string  `json:"service"`           // service to which the sidecar belongs
	Replica string  `json:"replica"`           // name of the sidecar
	ID      string  `json:"id"`                // request id at this hop
	Trace   string  `json:"trace,omitempty"`   // trace id
	Peer    string  `json:"peer,omitempty"`    // calling service
	Cluster string  `json:"cluster,omitempty"` // where the sidecar sent it: app, a service or another cluster
	Rule    string  `json:"rule,omitempty"`    // the script's name for the reason of its decision
	Status  int     `json:"status"`            // sent to the client; 0: none
	GRPC    string  `json:"grpc,omitempty"`    // status of a gRPC call, such as UNAVAILABLE
	End     string  `json:"end,omitempty"`     // as in exchange.end; empty while it waits
	Error   string  `json:"error,omitempty"`   // type of the sidecar's own error (RFC 9209), such as connection_refused
	Retries int     `json:"retries,omitempty"` // attempts after the first
	Took    float64 `json:"ms"`                // duration of the hop, by the clock of that sidecar
	Waiting bool    `json:"waiting,omitempty"` // it has no response yet
	Failed  bool    `json:"failed,omitempty"`  // a server error, or no complete response
	Deepest bool    `json:"deepest,omitempty"` // the deepest failure; at most one hop has it
	Gap     string  `json:"gap,omitempty"`     // why hops below this one are missing, as a sentence
}

// An UnansweredPeer is a sidecar that was asked for its hops in vain.
type UnansweredPeer struct {
	Service string `json:"service"` // service to which the sidecar belongs
	Replica string `json:"replica"` // name of the sidecar
	Address string `json:"address"` // address of its service port
	Reason  string `json:"reason"`  // why its hops are missing
}
