package admin

import (
	"context"
	"net/http"
	"time"
)

const (
	// maxTurns limits the requests that hold a body or a snapshot of the sidecar at the same time, and so
	// their memory. A request with the largest body takes more than half of the turns.
	maxTurns = 8

	// turnTimeout is shorter than statusTimeout, so that a command can show the refusal.
	turnTimeout = 8 * time.Second
)

// inTurn calls handle when it is the request's turn, or responds with 503 if that takes too long.
func (a *api) inTurn(w http.ResponseWriter, r *http.Request, handle http.HandlerFunc) {
	size := r.ContentLength
	if size < 0 {
		size = maxBody
	}
	turns := 1 + maxTurns/2*size/maxBody
	ctx, cancel := context.WithTimeout(r.Context(), turnTimeout)
	defer cancel()
	if a.turns.Acquire(ctx, turns) != nil {
		newError(http.StatusServiceUnavailable, "the admin API is busy with other requests; try again, or stop the clients that do not read its responses").
			withHeader("Retry-After", "1").write(w)
		return
	}
	defer a.turns.Release(turns)
	if size > 0 {
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout)) // the wait does not count
	}
	handle(w, r)
}

// takesTurns reports whether the requests of a route wait for their turn. Those that only trigger an action
// need none, and those without a token must not keep others waiting.
func (r route) takesTurns() bool { return !r.lasts && !r.public && (r.readsBody || !isWrite(r)) }
