package input

import "outrider/scripting/internal/call/decision"

// A LiveRequest is a [Request] with everything else that a call needs of it: the request of a proxy, for which a
// client waits. A request that only stands in for one, as in a test or a record, embeds [Offline]. A wrapper embeds
// the interface, so that it passes on every method.
//
// The methods that return refused may block. They return the response to a request that cannot go on.
type LiveRequest interface {
	Request

	// Peer returns the calling service; "" if there is none.
	Peer() string
	// Origin identifies the request in the record of decisions.
	Origin() Origin
	// AppendID appends the result of ID, without allocating a string.
	AppendID(to []byte) []byte
	// DropFinalDot tells the request that the script has seen its host without the final dot.
	DropFinalDot()
	// MayHaveUnderscores returns false if no name of a header has an underscore. It saves listing them.
	MayHaveUnderscores() bool

	// HasTimeLimit reports whether the caller limits the time of Script.Route, and calls Script.Overdue after that.
	HasTimeLimit() bool
	// BeforeLongCall tells the request that its call has turned out to be long.
	BeforeLongCall()
	// Wait calls f, which may block, outside that time limit.
	Wait(f func()) (refused *decision.Respond)
	// WaitForTurn is Wait for a call that lacks a runtime or a processor, and not an input. The limit begins again
	// afterwards. It refuses a request whose client has left meanwhile.
	WaitForTurn(f func()) (refused *decision.Respond)

	// MaxBody returns the largest body that ReadBody returns, in bytes. If it is 0, req.json and req.form are
	// undefined, and req.rawBody is empty.
	MaxBody() int64
	// ReadBody reads the body until it is complete, or until more returns false for the part that has arrived. It
	// is called while no runtime is in use, and refuses a body that is too large or does not arrive.
	ReadBody(more func(part []byte) bool) (body []byte, complete bool, refused *decision.Respond)
	// ReserveParsed takes bytes for a parsed body from the memory limit, until the request is decided. It is called
	// while no runtime is in use.
	ReserveParsed(bytes int64) (refused *decision.Respond)
	// ReserveAnswers is like ReserveParsed for the large answers of ctx.ask, but replaces its earlier reservation.
	// For 0 bytes it does not block.
	ReserveAnswers(bytes int64) (refused *decision.Respond)

	// RecordedBody returns what takes the place of req.json and req.form; nil if they come from ReadBody.
	RecordedBody() *RecordedBody
	// KnownToken returns what takes the place of a token's verification; nil if it has to be verified.
	KnownToken(name string) *KnownToken
}

// Live returns r if it is a [LiveRequest], and otherwise r with the methods of [Offline]. If r is nil, only
// those methods work.
func Live(r Request) LiveRequest {
	if live, ok := r.(LiveRequest); ok {
		return live
	}
	return headOnly{Request: r}
}

type headOnly struct {
	Request
	Offline
}

func (r headOnly) AppendID(to []byte) []byte { return append(to, r.ID()...) }

// Offline has the methods of [LiveRequest] for a request that has only a head, and no client that waits for it.
type Offline struct{}

// Peer implements [LiveRequest].
func (Offline) Peer() string { return "" }

// Origin implements [LiveRequest].
func (Offline) Origin() Origin { return Origin{} }

// DropFinalDot implements [LiveRequest].
func (Offline) DropFinalDot() {}

// MayHaveUnderscores implements [LiveRequest].
func (Offline) MayHaveUnderscores() bool { return true }

// HasTimeLimit implements [LiveRequest].
func (Offline) HasTimeLimit() bool { return false }

// BeforeLongCall implements [LiveRequest].
func (Offline) BeforeLongCall() {}

// Wait implements [LiveRequest].
func (Offline) Wait(f func()) *decision.Respond {
	f()
	return nil
}

// WaitForTurn implements [LiveRequest].
func (o Offline) WaitForTurn(f func()) *decision.Respond { return o.Wait(f) }

// MaxBody implements [LiveRequest].
func (Offline) MaxBody() int64 { return 0 }

// ReadBody implements [LiveRequest].
func (Offline) ReadBody(func([]byte) bool) (body []byte, complete bool, refused *decision.Respond) {
	return nil, true, nil
}

// ReserveParsed implements [LiveRequest].
func (Offline) ReserveParsed(int64) *decision.Respond { return nil }

// ReserveAnswers implements [LiveRequest].
func (Offline) ReserveAnswers(int64) *decision.Respond { return nil }

// RecordedBody implements [LiveRequest].
func (Offline) RecordedBody() *RecordedBody { return nil }

// KnownToken implements [LiveRequest].
func (Offline) KnownToken(string) *KnownToken { return nil }
