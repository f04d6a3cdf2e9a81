package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	inviteTTL   = time.Hour
	sessionTTL  = 12 * time.Hour
	maxInvites  = 16
	maxSessions = 64

	keyField = "Outrider-Key"
)

// Sessions contains the signed-in browsers. A browser signs in with a one-time code and gets a
// cookie that allows it to read. Write requests also need a key that only the dashboard's own
// page knows, because cookies are shared between ports: the app next to the sidecar could receive
// the cookie, or its pages could cause requests with it. Sessions is safe for concurrent use.
type Sessions struct {
	mu      sync.Mutex // guards the fields below, which contain only hashes of the secrets
	invites map[secret]time.Time
	open    map[secret]session
}

type secret [sha256.Size]byte

func hashOf(text string) secret { return sha256.Sum256([]byte(text)) }

type session struct {
	until time.Time
	key   secret
}

// NewSessions returns an empty Sessions.
func NewSessions() *Sessions {
	return &Sessions{invites: make(map[secret]time.Time), open: make(map[secret]session)}
}

// Invite returns a one-time code that signs in one browser within an hour.
func (s *Sessions) Invite() string {
	word := NewToken()
	s.mu.Lock()
	defer s.mu.Unlock()
	evictOldest(s.invites, maxInvites, func(until time.Time) time.Time { return until })
	s.invites[hashOf(word)] = time.Now().Add(inviteTTL)
	return word
}

// redeem reports whether a one-time code is valid, and invalidates it.
func (s *Sessions) redeem(word string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	until, invited := s.invites[hashOf(word)]
	delete(s.invites, hashOf(word))
	return invited && time.Now().Before(until)
}

// create signs in a browser.
func (s *Sessions) create() (cookie, key string) {
	cookie, key = NewToken(), NewToken()
	s.mu.Lock()
	defer s.mu.Unlock()
	evictOldest(s.open, maxSessions, func(one session) time.Time { return one.until })
	s.open[hashOf(cookie)] = session{time.Now().Add(sessionTTL), hashOf(key)}
	return cookie, key
}

// evictOldest removes the oldest entries until there is space for another one.
func evictOldest[V any](all map[secret]V, most int, until func(V) time.Time) {
	for len(all) >= most {
		var oldest secret
		var at time.Time
		for key, one := range all {
			if at.IsZero() || until(one).Before(at) {
				oldest, at = key, until(one)
			}
		}
		delete(all, oldest)
	}
}

// allows reports whether a request comes from a signed-in browser that may perform it.
func (s *Sessions) allows(r *http.Request, write bool) bool {
	if from := r.Header.Get("Sec-Fetch-Site"); from != "" && from != "same-origin" && from != "none" {
		return false
	}
	cookie, err := r.Cookie(cookieName(r.Host))
	if err != nil {
		return false
	}
	s.mu.Lock()
	one, known := s.open[hashOf(cookie.Value)]
	s.mu.Unlock()
	if !known || time.Now().After(one.until) {
		return false
	}
	key := hashOf(r.Header.Get(keyField))
	return !write || subtle.ConstantTimeCompare(key[:], one.key[:]) == 1
}

// cookieName returns a name that differs between sidecars on one host, because browsers share
// cookies between ports.
func cookieName(host string) string {
	if _, port, err := net.SplitHostPort(host); err == nil {
		return "outrider-" + port
	}
	return "outrider"
}

// SessionRequest is the body of POST /session. Without a one-time code, the request needs the
// token.
type SessionRequest struct {
	Word string `json:"word"`
}

// sessionResponse is the response to POST /session, in addition to the cookie.
type sessionResponse struct {
	Key string `json:"key"` // for write requests, in the header field Outrider-Key
}

// Invitation is the response to POST /invite.
type Invitation struct {
	Word string `json:"word"` // one-time code for POST /session
}

func (a *api) invite(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, Invitation{a.sessions.Invite()})
}

func (a *api) createSession(w http.ResponseWriter, r *http.Request) {
	var entry SessionRequest
	refused := readJSONUpTo(w, r, &entry, maxSmallBody)
	if refused == nil {
		refused = a.authorizeSession(r, entry.Word)
	}
	if refused != nil {
		refused.write(w)
		return
	}
	cookie, key := a.sessions.create()
	http.SetCookie(w, &http.Cookie{
		Name: cookieName(r.Host), Value: cookie, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode,
		MaxAge: int(sessionTTL / time.Second),
	})
	writeJSON(w, http.StatusOK, sessionResponse{key})
}

func (a *api) authorizeSession(r *http.Request, word string) *errorResponse {
	switch {
	case word == "":
		return a.tokens.check(r)
	case a.sessions.redeem(word):
		return nil
	case !a.tokens.failures.Allow():
		return tooManyFailures()
	}
	return newError(http.StatusUnauthorized, "this link was already used, or is older than an hour: `outrider dashboard` creates a new one")
}
