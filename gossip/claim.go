package gossip

import (
	"fmt"
	"time"
)

// TTL is the lifetime of a claim that is not repeated. Observers repeat claims of a
// failure every TTL/3. They do not repeat Up: once it expires, every claim that it
// overruled has expired, too.
const TTL = 30 * time.Second

// MaxKey is the maximum length of a claim's key in bytes.
const MaxKey = 255

// Observer identifies a process that makes claims: a random number, new at each start.
type Observer uint64

func (o Observer) String() string { return fmt.Sprintf("%016x", uint64(o)) }

// State is the state that a claim reports for its key. The numbers are those of the
// wire format.
type State uint8

// A claim has one of these states.
const (
	Up       State = 1 // The backend works again. This withdraws an earlier Down or Draining.
	Down     State = 2 // The backend fails for the observer.
	Draining State = 3 // The backend works, but should get no new requests.
)

func (s State) String() string {
	switch s {
	case Up:
		return "up"
	case Down:
		return "down"
	case Draining:
		return "draining"
	}
	return fmt.Sprintf("state %d", uint8(s))
}

func (s State) known() bool { return s >= Up && s <= Draining }

// Claim is one observer's report about a key. The user of this package defines the
// meaning of keys; a key has 1 to MaxKey bytes.
type Claim struct {
	Observer Observer
	Seq      uint64 // starts at 1; no two claims of an observer share one
	Key      string
	State    State
	Age      time.Duration // since it was made or repeated, without time in transit
}

// register identifies the slot that a claim is written to.
type register struct {
	observer Observer
	key      string
}

func (c Claim) register() register { return register{c.Observer, c.Key} }
