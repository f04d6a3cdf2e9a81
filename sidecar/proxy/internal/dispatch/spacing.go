package dispatch

import "time"

// spacing keeps the attempts of a waiting request apart once backends have twice read it and closed the connection,
// because the request may be what crashes the app. It is not given up, since a forwarder whose app restarts behaves
// in the same way. The zero value delays nothing.
type spacing struct {
	drops   int           // So many attempts have ended with Failure.Dropped.
	pause   time.Duration // pause is the time from the last of them to due.
	due     time.Time     // From this time on, the backends that were tried may be tried again.
	lastTry time.Time     // No pause skips this time, which is shortly before the request's own deadline.
	returns int           // So many waits have ended before due, because a backend was back.
}

const (
	firstDropPause = 2 * time.Second
	// maxReturns limits how often a backend that was down gets the request at once, since the request itself may
	// have taken it down.
	maxReturns = 2
)

// noteDrop records a dropped attempt. The pause doubles if the attempt has waited for all of the last one. timeLeft
// is the rest of the request's own timeout.
func (s *spacing) noteDrop(timeLeft time.Duration) {
	if s.drops++; s.drops < 2 {
		return
	}
	if s.left() == 0 {
		s.pause = max(2*s.pause, firstDropPause)
	}
	now := time.Now()
	if s.lastTry.IsZero() {
		s.lastTry = now.Add(timeLeft - timeLeft/10)
	}
	if s.due = now.Add(s.pause); s.lastTry.After(now) && s.lastTry.Before(s.due) {
		s.due = s.lastTry
	}
}

// left returns the rest of the pause; 0 if there is none.
func (s *spacing) left() time.Duration { return max(time.Until(s.due), 0) }

// allowsReturn reports whether a pause runs that the return of a backend may end.
func (s *spacing) allowsReturn() bool { return s.left() > 0 && s.returns < maxReturns }

// noteFound records that a wait has found a backend.
func (s *spacing) noteFound() {
	if s.left() > 0 {
		s.returns++
	}
}
