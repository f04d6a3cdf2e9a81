package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"net/http"
	"strings"

	"github.com/sirupsen/logrus"
	"golang.org/x/time/rate"
)

const failuresPerSecond = 10

// A TokenVerifier checks tokens in constant time. It is safe for concurrent use.
type TokenVerifier struct {
	hashes   [][sha256.Size]byte // of the valid tokens
	disabled bool                // no token is valid
	failures *rate.Limiter       // of invalid tokens
}

// NewTokenVerifier returns a TokenVerifier that accepts each of the tokens. It ignores empty ones;
// without any other it rejects every token.
func NewTokenVerifier(valid ...string) *TokenVerifier {
	l := &TokenVerifier{failures: rate.NewLimiter(failuresPerSecond, failuresPerSecond)}
	for _, token := range valid {
		if token != "" {
			l.hashes = append(l.hashes, sha256.Sum256([]byte(token)))
		}
	}
	l.disabled = len(l.hashes) == 0
	return l
}

// Verify reports whether token is valid. After ten invalid tokens within a second it rejects all
// tokens, to slow down guessing.
func (l *TokenVerifier) Verify(token []byte) bool {
	if l.disabled || l.failures.Tokens() < 1 {
		return false
	}
	if l.matches(token) {
		return true
	}
	l.failures.Allow()
	return false
}

func (l *TokenVerifier) matches(token []byte) bool {
	sum := sha256.Sum256(token)
	found := 0
	for i := range l.hashes {
		found |= subtle.ConstantTimeCompare(sum[:], l.hashes[i][:])
	}
	return found == 1
}

// tokens checks the tokens of API requests.
type tokens struct {
	*TokenVerifier

	log logrus.FieldLogger
}

func newTokens(log logrus.FieldLogger, valid ...string) *tokens {
	return &tokens{NewTokenVerifier(valid...), log}
}

// check requires exactly one `Authorization: Bearer TOKEN` header (RFC 6750 section 2.1). The
// limit on invalid tokens bounds their cost and the log volume; it never rejects the valid token.
func (t *tokens) check(r *http.Request) *errorResponse {
	if t.disabled {
		return unauthorized("%s %s needs a token, but this sidecar has none: set admin.token_file", r.Method, r.URL.Path)
	}
	token, ok := bearer(r)
	if !ok {
		return unauthorized("%s %s needs the admin token: send the header `Authorization: Bearer TOKEN`", r.Method, r.URL.Path)
	}
	if t.matches([]byte(token)) {
		return nil
	}
	if !t.failures.Allow() {
		return tooManyFailures()
	}
	t.log.WithFields(logrus.Fields{"remote": r.RemoteAddr, "method": r.Method, "path": r.URL.Path}).Warn("admin: request with an invalid token")
	return unauthorized("this is not the admin token of this sidecar")
}

// accepts reports whether r has a valid token. Unlike check, it neither counts nor logs a wrong one.
func (t *tokens) accepts(r *http.Request) bool {
	token, ok := bearer(r)
	return ok && t.matches([]byte(token))
}

func tooManyFailures() *errorResponse {
	return newError(http.StatusTooManyRequests, "too many wrong tokens: wait a second").withHeader("Retry-After", "1")
}

func unauthorized(format string, args ...any) *errorResponse {
	return newError(http.StatusUnauthorized, format, args...).withHeader("WWW-Authenticate", `Bearer realm="outrider"`)
}

// bearer returns the token in r; ok is false unless there is exactly one Authorization header.
func bearer(r *http.Request) (token string, ok bool) {
	values := r.Header.Values("Authorization")
	if len(values) != 1 {
		return "", false
	}
	scheme, token, _ := strings.Cut(values[0], " ")
	token = strings.TrimSpace(token)
	return token, strings.EqualFold(scheme, "Bearer") && token != ""
}
