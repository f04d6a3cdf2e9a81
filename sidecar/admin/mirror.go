package admin

import "time"

// MirrorStatus counts the copies of requests for one cluster: since the start, or in a [Verification] since its reset.
type MirrorStatus struct {
	Cluster     string             `json:"cluster"`     // cluster that gets the copies
	Same        uint64             `json:"same"`        // responses with the status that the client got; their bodies may differ
	Different   uint64             `json:"different"`   // responses with another status than the client got
	Failed      uint64             `json:"failed"`      // copies without a response
	Dropped     uint64             `json:"dropped"`     // not sent, because the mirror is slow or memory is short
	Skipped     uint64             `json:"skipped"`     // not sent, because the body is too long, the request asks for an upgrade, or no other backend than the request's is left
	Unanswered  uint64             `json:"unanswered"`  // not sent, because the request itself got no response from its cluster
	Differences []MirrorDifference `json:"differences"` // pairs of statuses that differed, the most frequent first
	Bodies      MirrorBodies       `json:"bodies"`      // bodies of the responses with the same status
}

// MirrorDifference counts requests for which a mirror responded with another status.
type MirrorDifference struct {
	Status   int      `json:"status"`   // status that the client got
	Mirrored int      `json:"mirrored"` // status that the copy got; 0 if it got no response
	Requests int      `json:"requests"` // number of requests with this pair of statuses
	Samples  []string `json:"samples"`  // up to three: method, path and request id

	GRPC         string `json:"grpc,omitempty"`          // gRPC status that the client got, such as OK
	MirroredGRPC string `json:"mirrored_grpc,omitempty"` // gRPC status that the copy got
}

// MirrorBodies has the results of comparing bodies.
type MirrorBodies struct {
	Since time.Time `json:"since"` // when these counts began: at the start, or at the last `verify --reset`
	BodyCounts
	Differences []BodyDifference `json:"differences"` // up to 50 groups, the most frequent first
	More        bool             `json:"more"`        // there are further groups
}

// BodyCounts counts responses by the result for their bodies.
type BodyCounts struct {
	Same        uint64 `json:"same"`         // equal, apart from ignored fields
	Different   uint64 `json:"different"`    // not equal
	NotCompared uint64 `json:"not_compared"` // too large, incomplete or unreadable, or memory was short
	StatusOnly  uint64 `json:"status_only"`  // event streams, gRPC, and bodies that the script ignores
}

// BodyDifference counts the requests of one rule whose bodies differ alike in one field, or were not compared for one reason.
type BodyDifference struct {
	Rule     string   `json:"rule"`              // rule of the decision; empty: it has none
	Field    string   `json:"field"`             // such as items[].price, which needs the token; empty: the whole body
	Text     string   `json:"text"`              // such as "a text, but a number in next"
	Requests uint64   `json:"requests"`          // number of requests in the group
	Of       uint64   `json:"of"`                // number of the rule's requests that it could have had
	Samples  []string `json:"samples"`           // up to three: method, path and request id
	Example  string   `json:"example,omitempty"` // values of the first sample; needs the token, and that overrides are allowed
}
