package rollout

import (
	"net/http"

	"outrider/scripting"
)

// requestCopy is a copy of a request that may outlive it.
type requestCopy struct {
	scripting.RequestCopy

	body     []byte               // nil unless a version has read all of it; never modified
	most     int64                // largest body
	answered []scripting.Answered // by ctx.ask

	original   *original // gets further inputs; nil if the request does not wait for the decision
	incomplete bool      // the script needed an input that the copy cannot get, so its decision is void
}

func copyRequest(r Request) requestCopy {
	return requestCopy{RequestCopy: scripting.CopyRequest(r), body: r.EarlyBody(), most: r.MaxBody(), answered: r.Answered()}
}

// size returns the bytes of the body, and of the responses to subrequests.
func (c *requestCopy) size() int64 {
	size := len(c.body)
	for i := range c.answered {
		size += len(c.answered[i].Answer)
	}
	return int64(size)
}

// MaxBody implements scripting.LiveRequest.
func (c *requestCopy) MaxBody() int64 { return c.most }

// ReadBody implements scripting.LiveRequest.
func (c *requestCopy) ReadBody(more func(part []byte) bool) (body []byte, complete bool, refused *scripting.Respond) {
	if c.body != nil {
		return c.body, true, nil
	}
	refused = c.fetch(func(r scripting.LiveRequest) (refused *scripting.Respond) {
		body, complete, refused = r.ReadBody(more)
		return refused
	})
	return body, complete, refused
}

// Wait implements scripting.LiveRequest.
func (c *requestCopy) Wait(f func()) *scripting.Respond {
	return c.passOn(func(r scripting.LiveRequest) *scripting.Respond { return r.Wait(f) })
}

// WaitForTurn implements scripting.LiveRequest.
func (c *requestCopy) WaitForTurn(f func()) *scripting.Respond {
	return c.passOn(func(r scripting.LiveRequest) *scripting.Respond { return r.WaitForTurn(f) })
}

// ReserveParsed implements scripting.LiveRequest.
func (c *requestCopy) ReserveParsed(bytes int64) *scripting.Respond {
	return c.passOn(func(r scripting.LiveRequest) *scripting.Respond { return r.ReserveParsed(bytes) })
}

// ReserveAnswers implements scripting.LiveRequest.
func (c *requestCopy) ReserveAnswers(bytes int64) *scripting.Respond {
	return c.passOn(func(r scripting.LiveRequest) *scripting.Respond { return r.ReserveAnswers(bytes) })
}

// DropFinalDot implements scripting.LiveRequest.
func (c *requestCopy) DropFinalDot() {
	if c.original != nil {
		c.original.do(scripting.LiveRequest.DropFinalDot)
	}
}

// passOn makes a call on the original request. A copy without one needs neither time nor memory of a client's
// request, since such copies are decided one at a time.
func (c *requestCopy) passOn(call func(scripting.LiveRequest) *scripting.Respond) *scripting.Respond {
	if c.original == nil {
		return call(&c.RequestCopy)
	}
	return c.fetch(call)
}

// ask implements scripting.Options.Ask. A question that another version has sent for the request,
// with the same headers and body, is not sent again.
func (c *Configuration) ask(r scripting.LiveRequest, q scripting.Question) (answer string, refused *scripting.Respond) {
	if c.Ask == nil {
		return "", nil
	}
	copied, ok := r.(*requestCopy)
	if !ok {
		return c.Ask(r, q)
	}
	for _, known := range copied.answered {
		if known.Equal(&q) {
			return known.Answer, nil
		}
	}
	refused = copied.fetch(func(r scripting.LiveRequest) (refused *scripting.Respond) {
		answer, refused = c.Ask(r, q)
		return refused
	})
	return answer, refused
}

// fetch gets an input from the original request. If that is gone, it returns a refusal, which ends
// the call and reaches no client.
func (c *requestCopy) fetch(input func(scripting.LiveRequest) *scripting.Respond) (refused *scripting.Respond) {
	if c.original != nil && c.original.do(func(r scripting.LiveRequest) { refused = input(r) }) {
		return refused
	}
	c.incomplete = true
	return &scripting.Respond{Status: http.StatusServiceUnavailable}
}
