package cassette

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"outrider/sidecar/internal/base/lazy"
	"outrider/sidecar/internal/source/cassette/redact"
)

// logins tells whose an issued credential is. A user is known by the requests that have led to the credential,
// except for those that have only renewed it. So a user stays the same after an equal login, a refresh or a
// rotated cookie. It may be used from any goroutine, and its zero value is empty.
type logins struct {
	mu      sync.Mutex // guards the fields below
	origins map[int]*origin
	users   map[int][]string // the results of stepsTo since the last change
}

// origin says where a credential comes from.
type origin struct {
	steps   []string // see entry.step; none for a renewal, or for the cookie of an anonymous visitor
	use     loginUse
	parents []int // the credentials that its request has carried
}

// loginUse says what a login has done with a credential that it has carried.
type loginUse uint8

const (
	unused   loginUse = iota
	replaced          // it has issued another one
	adopted           // it has kept it for the session
)

// byKey begins the step of a cookie that an API has set for the holder of a key. It adds nothing to that key.
const byKey = "key "

var (
	loginTarget = lazy.Regexp(`(?i)log.?(?:in|on|out)|sign.?(?:in|on|up|out)|auth|session|token|callback|sso|saml|register|impersonat|[?&](?:user|email|code|ticket)`)
	// loginPath matches only what is safe to repeat: no registration, and no checkout session.
	loginPath   = lazy.Regexp(`(?i)(?:log.?[io]n|sign.?in|token|/auth(?:enticate|orize)?)/?$`)
	refreshName = lazy.Regexp(`(?i)refresh`)
)

// add notes the credentials that an entry issues.
func (ls *logins) add(e *entry) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, number := range e.issues {
		ls.addStep(number, e.step(number)).parents = e.credentials
	}
	if e.refused() || !e.hasKey(isPassword) {
		return
	}
	for _, number := range e.credentials {
		if len(e.issues) == 0 && e.logsIn() {
			ls.addStep(number, e.loginName()).use = adopted
		} else {
			o := ls.addStep(number, "")
			o.use = max(o.use, replaced)
		}
	}
}

// addStep adds a step, unless it is empty, and returns the origin of the credential. The caller holds mu.
func (ls *logins) addStep(number int, step string) *origin {
	if ls.origins == nil {
		ls.origins = map[int]*origin{}
	}
	o := cmp.Or(ls.origins[number], new(origin))
	if step != "" && !slices.Contains(o.steps, step) {
		o.steps = append(o.steps, step)
	}
	ls.origins[number], ls.users = o, nil
	return o
}

// useOf returns the most that a login has done with one of these credentials.
func (ls *logins) useOf(numbers []int) (most loginUse) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, number := range numbers {
		if o := ls.origins[number]; o != nil {
			most = max(most, o.use)
		}
	}
	return most
}

// repeatsLogin reports whether the request of an entry goes to the service again after a rewind, because it is a
// login of this run or the page before one. The run may still record new requests, which need a real credential.
// A cookie that a login has adopted would stand for two users then. The caller holds mu.
func (c *Cassette) repeatsLogin(e *entry) bool {
	if !c.progress.hasRecorded(e) || !c.rules.vault.IsCarried(e.issues) {
		return false
	}
	use := c.rules.secrets.logins.useOf(e.issues)
	return use != adopted && (loginPath().MatchString(e.summary.path) || isRead(e.summary.method) && use == replaced)
}

// user returns a text that the credentials of one user share; "" for an anonymous cookie. hasKey says that the
// request has a key beside its cookies.
func (ls *logins) user(number int, hasKey bool) string {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.users == nil {
		ls.users = map[int][]string{}
	}
	return strings.Join(slices.DeleteFunc(slices.Clone(ls.stepsTo(number)), func(step string) bool { return hasKey && strings.HasPrefix(step, byKey) }), "\n")
}

// stepsTo returns the sorted steps that have led to a credential. The caller holds mu.
func (ls *logins) stepsTo(number int) []string {
	if steps, known := ls.users[number]; known || ls.origins[number] == nil {
		return steps
	}
	ls.users[number] = nil // recording again can close a circle
	steps := slices.Clone(ls.origins[number].steps)
	for _, parent := range ls.origins[number].parents {
		steps = append(steps, ls.stepsTo(parent)...)
	}
	slices.Sort(steps)
	ls.users[number] = slices.Compact(steps)
	return ls.users[number]
}

// step returns what an entry adds to the user of a credential that it issues; "" if it adds nothing.
func (e *entry) step(number int) string {
	switch {
	case e.hasKey(refreshName().MatchString):
		return ""
	case !slices.Contains(e.cookies, number), e.looksLikeLogin():
		return e.loginName()
	case e.hasKey(isKeyField):
		return byKey + fmt.Sprint(e.variables, e.ownKeys())
	case isRead(e.summary.method), slices.Contains(e.fields, "Cookie"):
		return ""
	}
	return e.loginName() // a write that begins a session, such as that of a shopping cart
}

func (e *entry) looksLikeLogin() bool {
	return e.hasKey(isPassword) || loginTarget().MatchString(e.summary.path+"?"+join(e.summary.query))
}

func (e *entry) logsIn() bool { return !isRead(e.summary.method) && e.looksLikeLogin() }

func (e *entry) hasKey(isName func(string) bool) bool {
	return slices.ContainsFunc(e.keys, func(key redact.Named) bool { return isName(key.Name) })
}

func isPassword(name string) bool { return strings.Contains(strings.ToLower(name), "pass") }

func isKeyField(name string) bool {
	return name == "Authorization" || strings.HasSuffix(strings.ToLower(name), "key")
}

// loginName returns a text that entries share if they log in the same user.
func (e *entry) loginName() string { return fmt.Sprint(e.key, e.variables, e.ownKeys()) }

// ownKeys returns the keys of an entry without cookies and tokens, which differ from one login to the next.
func (e *entry) ownKeys() []redact.Named {
	return slices.DeleteFunc(slices.Clone(e.keys), func(key redact.Named) bool {
		return key.Name == "Cookie" || strings.HasSuffix(strings.ToLower(key.Name), "token") || strings.HasPrefix(key.Value, "eyJ")
	})
}
